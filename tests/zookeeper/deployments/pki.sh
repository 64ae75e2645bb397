#!/bin/bash
# Makes the certificates and the Kerberos realm that the rows use, in the current directory.
set -eu
EC="ec -pkeyopt ec_paramgen_curve:P-256"
LEAF="-addext basicConstraints=CA:FALSE"
ISSUED="-CA ca.crt -CAkey ca.key $LEAF"

new() {
    # shellcheck disable=SC2086 # The options are lists of words.
    openssl req -x509 -nodes -subj "/CN=$1" -keyout "$1.key" -out "$1.crt" -newkey ${3:-$EC} $2
    cat "$1.key" "$1.crt" >"$1.pem"
}

new ca ""
new other ""
new self-signed ""
new issued "$ISSUED"
new stranger "-CA other.crt -CAkey other.key $LEAF"
new pinned "-CA other.crt -CAkey other.key $LEAF"
new rsa-1024 "$ISSUED" rsa:1024
new rsa-pss "$ISSUED" "rsa-pss -pkeyopt rsa_keygen_bits:2048"
new sha-1 "$ISSUED -sha1"
new authority "-CA ca.crt -CAkey ca.key"
new any-usage "$ISSUED -addext extendedKeyUsage=anyExtendedKeyUsage"
new policies "$ISSUED -addext certificatePolicies=critical,1.2.3.4"
new server-only "$ISSUED -addext extendedKeyUsage=serverAuth"
for id in 1 2 3; do
    new "member$id" "$ISSUED -addext subjectAltName=IP:127.0.0.$((id + 1))"
done
cat ca.crt pinned.crt self-signed.crt >trust.pem
openssl pkcs12 -export -in issued.pem -out store.p12 -passout "pass:one #two"

cat >krb5.conf <<END
[libdefaults]
default_realm = OTTER.TEST
dns_lookup_kdc = false
udp_preference_limit = 1
[realms]
OTTER.TEST = {
    kdc = 127.0.0.1:8800
    database_name = /pki/principals
    key_stash_file = /pki/stash
}
[kdcdefaults]
kdc_listen = 127.0.0.1:8800
kdc_tcp_listen = 127.0.0.1:8800
END
kdb5_util create -s -P master
for name in ann zookeeper/localhost; do
    kadmin.local addprinc -randkey "$name"
    kadmin.local ktadd -k "${name%/*}.keytab" "$name"
done
cp zookeeper.keytab renumbered.keytab
kadmin.local modprinc -kvno 7 zookeeper/localhost
kadmin.local ktadd -norandkey -k current.keytab zookeeper/localhost
