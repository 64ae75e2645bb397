//! A copy-on-write queue for long logs that many clones share. Its elements are stored in groups
//! behind shared pointers: a clone copies one pointer for every `GROUP` elements, and a change
//! copies the pointers of one group.

use alloc::collections::VecDeque;
use alloc::sync::Arc;

/// Elements of a group: about the square root of the length of a long log.
const GROUP: usize = 32;

type Group<T> = VecDeque<Arc<T>>;

/// A queue of shared elements, which grows at the end and shrinks at both ends.
#[derive(Debug)]
pub struct CowDeque<T> {
    /// Groups in order. Each group has an element, and all but the first and the last are full.
    groups: VecDeque<Arc<Group<T>>>,
}

impl<T> Clone for CowDeque<T> {
    fn clone(&self) -> Self {
        Self {
            groups: self.groups.clone(),
        }
    }
}

impl<T> Default for CowDeque<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> CowDeque<T> {
    /// An empty queue.
    pub const fn new() -> Self {
        Self {
            groups: VecDeque::new(),
        }
    }

    /// The number of elements.
    pub fn len(&self) -> usize {
        let (first, last) = (self.groups.front(), self.groups.back());
        match (first, last, self.groups.len()) {
            (Some(first), _, 1) => first.len(),
            (Some(first), Some(last), groups) => first.len() + (groups - 2) * GROUP + last.len(),
            _ => 0,
        }
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The element at this position, counted from the front.
    pub fn get(&self, place: usize) -> Option<&Arc<T>> {
        let (group, place) = self.place(place)?;
        self.groups.get(group)?.get(place)
    }

    /// The element at this position, to be changed.
    pub fn get_mut(&mut self, place: usize) -> Option<&mut Arc<T>> {
        let (group, place) = self.place(place)?;
        Arc::make_mut(self.groups.get_mut(group)?).get_mut(place)
    }

    /// The first element.
    pub fn front(&self) -> Option<&Arc<T>> {
        self.groups.front()?.front()
    }

    /// The last element.
    pub fn back(&self) -> Option<&Arc<T>> {
        self.groups.back()?.back()
    }

    /// The last element, to be changed.
    pub fn back_mut(&mut self) -> Option<&mut Arc<T>> {
        Arc::make_mut(self.groups.back_mut()?).back_mut()
    }

    /// Appends an element.
    pub fn push_back(&mut self, piece: Arc<T>) {
        match self.groups.back_mut() {
            Some(group) if group.len() < GROUP => Arc::make_mut(group).push_back(piece),
            _ => self.groups.push_back(Arc::new(Group::from([piece]))),
        }
    }

    /// Removes the last element.
    pub fn pop_back(&mut self) -> Option<Arc<T>> {
        let group = Arc::make_mut(self.groups.back_mut()?);
        let piece = group.pop_back();
        if group.is_empty() {
            self.groups.pop_back();
        }
        piece
    }

    /// Removes the first element.
    pub fn pop_front(&mut self) -> Option<Arc<T>> {
        let group = Arc::make_mut(self.groups.front_mut()?);
        let piece = group.pop_front();
        if group.is_empty() {
            self.groups.pop_front();
        }
        piece
    }

    /// All elements in order.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Arc<T>> {
        self.groups.iter().flat_map(|group| group.iter())
    }

    /// The group of an element, and its position within the group.
    fn place(&self, place: usize) -> Option<(usize, usize)> {
        let first = self.groups.front()?.len();
        Some(match place.checked_sub(first) {
            None => (0, place),
            Some(behind) => (1 + behind / GROUP, behind % GROUP),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::rng::Rng;

    #[test]
    fn behaves_like_a_deque_and_leaves_its_clones_alone() {
        let mut rng = Rng::new(7);
        let mut spine = CowDeque::new();
        let mut model = VecDeque::new();
        let mut clones = VecDeque::new();
        for item in 0..20_000_u64 {
            match rng.below(20) {
                0..4 => assert_eq!(spine.pop_front(), model.pop_front()),
                4..8 => assert_eq!(spine.pop_back(), model.pop_back()),
                8 => {
                    if let Some(last) = spine.back_mut() {
                        *last = Arc::new(item);
                        *model.back_mut().expect("as long") = Arc::new(item);
                    }
                }
                9 => {
                    let place = rng.below(model.len() as u64 + 1) as usize;
                    if let Some(piece) = spine.get_mut(place) {
                        *piece = Arc::new(item);
                        model[place] = Arc::new(item);
                    }
                }
                10 => clones.push_back((spine.clone(), model.clone())),
                _ => {
                    spine.push_back(Arc::new(item));
                    model.push_back(Arc::new(item));
                }
            }
            assert_eq!(spine.len(), model.len());
            assert_eq!((spine.front(), spine.back()), (model.front(), model.back()));
            let place = rng.below(model.len() as u64 + 2) as usize;
            assert_eq!(spine.get(place), model.get(place));
            if 20 < clones.len()
                && let Some((spine, model)) = clones.pop_front()
            {
                assert!(spine.iter().eq(model.iter()));
            }
        }
        assert!(GROUP * 4 < model.len(), "{} pieces", model.len());
        assert!(spine.iter().rev().eq(model.iter().rev()));
    }
}
