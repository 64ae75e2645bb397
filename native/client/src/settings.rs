//! An async API for the settings recipe.

use otterkeeper_protocol::recipe::settings::{
    Reader, Settings, SettingsEvent, Update, Writer, Written,
};

use crate::client::Client;
use crate::error::ClientError;
use crate::follower::{Follower, stream};
use crate::running::{Running, unique};

/// Reads a group of settings and watches it for changes. Returned by [`Client::settings`].
#[derive(Debug)]
pub struct SettingsReader(Follower<Reader, Settings>);

stream!(SettingsReader, Settings);

impl Client {
    /// Returns a consistent snapshot of the settings under `path`.
    ///
    /// # Errors
    /// Fails if the server returns an error or the client is closed.
    #[doc(alias = "getConfig")]
    pub async fn get_settings(&self, path: &str) -> Result<Settings, ClientError> {
        let mut reader = self.start(Reader::new(path));
        reader.send(Reader::load);
        SettingsReader::new(reader, path).next_event().await
    }

    /// Reads the settings under `path` and watches them for changes.
    #[must_use]
    #[doc(alias("config", "watchConfig"))]
    pub fn settings(&self, path: &str) -> SettingsReader {
        let mut reader = self.start(Reader::new(path));
        reader.send(Reader::read);
        SettingsReader::new(reader, path)
    }

    /// Updates several settings atomically. Keys whose value is `None` are deleted.
    ///
    /// If the update specifies a version that does not match the current one, nothing is changed
    /// and the result is [`Written::Outdated`].
    ///
    /// # Errors
    /// Fails if the server returns an error or the client is closed. If the znode at `path` holds
    /// other data, the error is `BadArguments`, and [`Client::cause`] explains it.
    pub async fn update_settings(
        &self,
        path: &str,
        update: Update,
    ) -> Result<Written, ClientError> {
        let mut writer = self.start(Writer::new(path, unique()));
        writer.send(|writer, out| writer.update(update, out));
        let written = match writer.next().await {
            Err(_) if writer.recipe().is_in_doubt() => Written::Unknown,
            written => written?,
        };
        match (written, writer.recipe().refusal()) {
            (Written::Failed(error), Some(cause)) => Err(self.refused(error, path, cause)),
            (Written::Failed(error), None) => Err(ClientError::Refused(error, path.into())),
            (written, _) => Ok(written),
        }
    }
}

impl SettingsReader {
    fn new(reader: Running<Reader>, path: &str) -> Self {
        Self(Follower::new(reader, path, |event| match event {
            SettingsEvent::Now(settings) => Ok(settings),
            SettingsEvent::Failed(error) => Err(error),
        }))
    }

    /// Returns a consistent snapshot of the settings.
    ///
    /// The first call returns the current settings; later calls wait for a change. Changes in quick
    /// succession may be coalesced.
    ///
    /// # Errors
    /// Fails if the server returns an error or the client is closed.
    pub async fn next_event(&mut self) -> Result<Settings, ClientError> {
        self.0.next_event().await
    }
}
