//! Joins the recordings of several members into one file, for the command line and the page.

use alloc::vec::Vec;

use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::flight::Piece;
use crate::flight::wire::{Pieces, Records, begin};
use crate::wire::WireError;

/// A file with whole recordings only.
#[derive(Default)]
pub struct Collection {
    /// The file, which is empty until it has a recording.
    pub bytes: Vec<u8>,
    /// The members that it has, each with the time that its recording covers.
    pub members: Vec<(NodeId, Span)>,
}

impl Collection {
    /// Adds the file of one member.
    ///
    /// # Errors
    /// If it is truncated or damaged. Nothing is added then.
    pub fn add(&mut self, file: &[u8]) -> Result<(), WireError> {
        let (mut recorder, mut first, mut is_whole) = (None, Time::NEVER, false);
        for piece in Pieces::new(file)? {
            let piece = piece?;
            is_whole = matches!(piece, Piece::End);
            match piece {
                Piece::Recorder(found) => recorder = Some(found),
                Piece::Rare(block) | Piece::Common(block) => {
                    let record = Records::new(&block).next().transpose()?;
                    first = record.map_or(first, |record| first.min(record.time));
                }
                _ => {}
            }
        }
        let recorder = recorder.filter(|_| is_whole).ok_or(WireError::Malformed)?;
        self.members
            .push((recorder.id, recorder.saved.since(first)));
        let header = if self.bytes.is_empty() {
            0
        } else {
            begin().len()
        };
        self.bytes.extend_from_slice(&file[header..]);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::flight::Recorder;
    use crate::flight::wire::put_piece;

    #[test]
    fn only_whole_recordings_are_joined() {
        let recorder = Recorder {
            id: NodeId(1),
            version: "1".into(),
            members: [NodeId(1)].into(),
            started: Time(8),
            saved: Time(9),
            election: (Span(1), Span(2)),
            heartbeat: Span(1),
        };
        let (mut file, mut collection) = (begin(), Collection::default());
        put_piece(&Piece::Recorder(recorder), &mut file);
        put_piece(&Piece::End, &mut file);
        for end in 0..file.len() {
            assert!(collection.add(&file[..end]).is_err(), "{end}");
        }
        assert_eq!([collection.add(&file), collection.add(&file)], [Ok(()); 2]);
        let pieces = Pieces::new(&collection.bytes).unwrap();
        assert_eq!(
            (pieces.map(Result::unwrap).count(), collection.members.len()),
            (4, 2)
        );
    }
}
