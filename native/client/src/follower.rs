//! What the types that follow changes share: they are streams that end after their first error.

use core::fmt::Debug;
use core::future::poll_fn;
use core::task::{Context, Poll, ready};

use otterkeeper_protocol::recipe::Recipe;
use otterkeeper_protocol::request::Error;

use crate::error::ClientError;
use crate::running::Running;

/// A recipe whose events become values of `T`.
#[derive(Debug)]
pub(crate) struct Follower<R: Recipe<Event: Debug>, T> {
    pub(crate) running: Running<R>,
    path: String,
    convert: fn(R::Event) -> Result<T, Error>,
    failure: Option<ClientError>,
}

impl<R: Recipe<Event: Debug>, T> Follower<R, T> {
    pub(crate) fn new(
        running: Running<R>,
        path: &str,
        convert: fn(R::Event) -> Result<T, Error>,
    ) -> Self {
        Self {
            running,
            path: path.into(),
            convert,
            failure: None,
        }
    }

    pub(crate) async fn next_event(&mut self) -> Result<T, ClientError> {
        poll_fn(|context| self.poll_event(context)).await
    }

    pub(crate) fn poll_next(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<T, ClientError>>> {
        if self.failure.is_some() {
            return Poll::Ready(None);
        }
        self.poll_event(context).map(Some)
    }

    fn poll_event(&mut self, context: &mut Context<'_>) -> Poll<Result<T, ClientError>> {
        let failure = match &self.failure {
            Some(failure) => failure.clone(),
            None => match ready!(self.running.poll_event(context)).map(self.convert) {
                Some(Ok(value)) => return Poll::Ready(Ok(value)),
                Some(Err(error)) => ClientError::Refused(error, self.path.clone()),
                None => self.running.client.closed(),
            },
        };
        Poll::Ready(Err(self.failure.insert(failure).clone()))
    }
}

/// Implements `Stream` for a type that wraps a [`Follower`].
macro_rules! stream {
    ($follower:ty, $item:ty) => {
        /// The stream ends after its first error.
        impl futures_util::Stream for $follower {
            type Item = Result<$item, ClientError>;

            fn poll_next(
                mut self: core::pin::Pin<&mut Self>,
                context: &mut core::task::Context<'_>,
            ) -> core::task::Poll<Option<Self::Item>> {
                self.0.poll_next(context)
            }
        }
    };
}
pub(crate) use stream;
