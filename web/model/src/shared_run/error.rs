//! Why a link or a file cannot be opened.

/// What is wrong with a link or a file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OpenError {
    /// It exceeds a limit on size, events or time.
    TooLong,
    /// The link cannot be decoded, or contradicts itself.
    Damaged,
    /// It has a format that this page does not know.
    Version,
    /// Its number of nodes is not allowed.
    Nodes,
    /// It names a lesson that does not exist.
    Lesson,
    /// The file cannot be decoded, or contradicts itself.
    FileDamaged,
    /// The script in the file cannot be parsed.
    Script,
}

impl OpenError {
    /// The translation key of the error message.
    pub const fn key(self) -> &'static str {
        match self {
            Self::TooLong => "link-too-long",
            Self::Damaged => "link-damaged",
            Self::Version => "link-version",
            Self::Nodes => "link-nodes",
            Self::Lesson => "link-lesson",
            Self::FileDamaged => "file-damaged",
            Self::Script => "file-script",
        }
    }
}
