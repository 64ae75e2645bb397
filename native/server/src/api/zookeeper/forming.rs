//! ZooKeeper's port before the cluster has been formed. Probes are answered, so that the other
//! members get started, and clients are disconnected at once, so that they try another server.

use core::convert::Infallible;
use std::rc::Rc;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio::task::spawn_local;
use tokio::time::timeout;

use super::collect::host_name;
use super::conn::{HANDSHAKE_LIMIT, linger};
use super::four_letter_words::{self, Allowed, Facts, MoreFacts};
use crate::net::accept::next_unidentified;
use crate::net::stream::Stream;
use crate::net::transport::Endpoint;
use crate::os::open_files::Purpose;
use crate::security::Security;

/// Answers four-letter words, and closes all other connections.
pub(crate) async fn serve_words(
    endpoint: &Rc<Endpoint>,
    listener: &TcpListener,
    words: &Allowed,
) -> Infallible {
    let words = Rc::new(words.clone());
    loop {
        let (stream, mut accepted, ticket) =
            next_unidentified(listener, Purpose::FourLetterWord, endpoint.tickets()).await;
        let (endpoint, words) = (Rc::clone(endpoint), Rc::clone(&words));
        spawn_local(async move {
            let entered = endpoint
                .enter(stream, (&mut accepted, &ticket), HANDSHAKE_LIMIT)
                .await;
            if let Some((stream, proof)) = entered
                && endpoint.admit_client(&proof).is_ok()
            {
                serve_one(
                    stream,
                    &words,
                    endpoint.security(),
                    proof.subject.as_deref(),
                )
                .await;
            }
            drop(ticket);
        });
    }
}

async fn serve_one(
    mut stream: Stream,
    words: &Allowed,
    security: &Security,
    subject: Option<&str>,
) {
    let mut first = [0; 4];
    let read = timeout(HANDSHAKE_LIMIT, stream.read_exact(&mut first)).await;
    if !matches!(read, Ok(Ok(_))) {
        return;
    }
    if let Some(word) = four_letter_words::recognise(first) {
        let facts = || {
            let host = host_name();
            (
                Facts::default(),
                MoreFacts {
                    host,
                    ..MoreFacts::default()
                },
            )
        };
        let refusal = four_letter_words::refusal(word, security, &security.identities(subject));
        let text = refusal.unwrap_or_else(|| four_letter_words::answer_whole(word, words, facts));
        // A client that is gone needs no answer.
        let _ = stream.write_all(text.as_bytes()).await;
        linger(stream).await;
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpStream;

    use super::*;

    #[test]
    fn words_are_answered_and_clients_sent_away() {
        let ask = async |address, sent: &[u8]| {
            let mut stream = TcpStream::connect(address).await.unwrap();
            stream.write_all(sent).await.unwrap();
            let mut text = String::new();
            // A client whose packet was not read whole sees a reset.
            let _ = stream.read_to_string(&mut text).await;
            text
        };
        let runtime = tokio::runtime::LocalRuntime::new().unwrap();
        runtime.block_on(async {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let address = listener.local_addr().unwrap();
            spawn_local(async move {
                serve_words(&Endpoint::open(), &listener, &Allowed::parse("*")).await
            });
            assert_eq!(ask(address, b"ruok\n").await, "imok");
            assert_eq!(ask(address, b"isro").await, "null");
            let idle = "This ZooKeeper instance is not currently serving requests\n";
            for word in ["srvr", "stat", "mntr", "conf", "cons"] {
                assert_eq!(ask(address, word.as_bytes()).await, idle, "{word}");
            }
            let hello = [&[0, 0, 0, 44][..], &[0; 44]].concat();
            assert_eq!(ask(address, &hello).await, "");
        });
    }
}
