#!/bin/bash
# Makes the files beside this script. They are committed, because CI has no keytool.
set -euo pipefail
cd "$(dirname "$0")"
rm -f ./*.pem ./*.p12 ./*.jks

new_key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)
issue() {
    openssl req -x509 "${new_key[@]}" -days 36500 -CA authority.pem -CAkey authority.key -subj "/CN=$1" \
        -addext basicConstraints=CA:FALSE -addext "subjectAltName=$2" -keyout "$1.pem" -out "$1.pem"
}
openssl req -x509 "${new_key[@]}" -days 36500 -subj /CN=stores -keyout authority.key -out authority.pem
issue ann DNS:ann
issue server IP:127.0.0.1,IP:::1
openssl pkcs12 -export -in server.pem -certfile authority.pem -name Server -passout pass:@hush-own -out server.tmp
for format in PKCS12:p12 JKS:jks; do
    keytool -importkeystore -srckeystore server.tmp -srcstorepass @hush-own \
        -destkeystore "own.${format#*:}" -deststoretype "${format%:*}" -deststorepass @hush-own
    keytool -importcert -noprompt -alias stores -file authority.pem \
        -keystore "trust.${format#*:}" -storetype "${format%:*}" -storepass hush-trust
done
rm authority.key server.pem server.tmp
