//! Settings that are read and changed as a whole. What settings are, the core's recipe knows.

use futures_util::Stream;
use futures_util::stream::unfold;
use otterkeeper_protocol::recipe::settings::{
    Reader, Settings, SettingsEvent, Update, Writer, Written,
};

use crate::client::Client;
use crate::error::{CLOSED, ClientError};
use crate::running::{Running, unique};

/// Reads settings, and reads them again after each change.
#[derive(Debug)]
pub struct SettingsReader {
    reader: Running<Reader>,
    path: String,
}

impl Client {
    /// Reads the settings below this path, and follows their changes.
    #[must_use]
    pub fn settings(&self, path: &str) -> SettingsReader {
        let mut reader = self.start(Reader::new(path));
        reader.send(Reader::read);
        SettingsReader {
            reader,
            path: path.into(),
        }
    }

    /// Changes several settings in one transaction. Keys without a value are deleted. If the update names a version
    /// and the settings have another one, nothing is changed and the result is [`Written::Outdated`].
    ///
    /// # Errors
    /// If the server replies with an error, or the client is closed.
    pub async fn update_settings(
        &self,
        path: &str,
        update: Update,
    ) -> Result<Written, ClientError> {
        let mut writer = self.start(Writer::new(path, unique()));
        writer.send(|writer, out| writer.update(update, out));
        match writer.next_event().await {
            Some(Written::Failed(error)) => Err(ClientError::Refused(error, path.into())),
            Some(written) => Ok(written),
            None => Err(CLOSED),
        }
    }
}

impl SettingsReader {
    /// Returns the settings as they were at one moment: at once at the first call, then after the next change.
    /// Several quick changes may be returned as one.
    ///
    /// # Errors
    /// If the server replies with an error, or the client is closed.
    pub async fn next(&mut self) -> Result<Settings, ClientError> {
        match self.reader.next_event().await {
            Some(SettingsEvent::Now(settings)) => Ok(settings),
            Some(SettingsEvent::Failed(error)) => {
                Err(ClientError::Refused(error, self.path.clone()))
            }
            None => Err(CLOSED),
        }
    }

    /// The results of `next` as a `Stream`, which ends with the first error.
    pub fn into_stream(self) -> impl Stream<Item = Result<Settings, ClientError>> + Send {
        unfold(Some(self), async |reader| {
            let mut reader = reader?;
            let settings = reader.next().await;
            let goes_on = settings.is_ok();
            Some((settings, goes_on.then_some(reader)))
        })
    }
}
