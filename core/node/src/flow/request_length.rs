//! How long a request may be before its client has been admitted.

use super::Window;

/// Limit on a request before a session is open. A real one has less than 200 bytes.
pub const BEFORE_SESSION_BYTES: usize = 4 << 10;

/// What a connection does with a request whose length has been announced.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LengthCheck {
    /// It receives the request.
    Allowed,
    /// It checks again after its next reply, because an earlier request may be its login.
    Undecided,
    /// It closes, because the request exceeds this limit.
    TooLong(usize),
}

/// Checks a request on a connection with a session. `is_admitted` says whether its client has
/// logged in, or need not.
pub fn check_length(
    length: usize,
    window: &Window,
    is_admitted: impl FnOnce() -> bool,
) -> LengthCheck {
    let limit = window.limits().before_login;
    if length <= limit || is_admitted() {
        LengthCheck::Allowed
    } else if window.unanswered() > 0 {
        LengthCheck::Undecided
    } else {
        LengthCheck::TooLong(limit)
    }
}

#[cfg(test)]
mod tests {
    use alloc::rc::Rc;

    use super::LengthCheck::{Allowed, TooLong, Undecided};
    use super::*;
    use crate::flow::Limits;

    #[test]
    fn a_long_request_is_received_only_after_a_login() {
        let limit = Limits::default().before_login;
        // Requests so far, their replies, and the verdict on a long request without a login.
        let histories = [
            (0, 0, TooLong(limit)),
            (1, 0, Undecided),
            (1, 1, TooLong(limit)),
            (3, 1, Undecided),
            (3, 2, Undecided),
            (3, 3, TooLong(limit)),
        ];
        for (asked, answered, without_login) in histories {
            let mut window = Window::new(Limits::default(), &Rc::default());
            (0..asked).for_each(|_| window.ask(20, None));
            (0..answered).for_each(|_| window.answer(20));
            for (length, is_admitted, expected) in [
                (0, false, Allowed),
                (limit, false, Allowed),
                (limit, true, Allowed),
                (limit + 1, false, without_login),
                (limit + 1, true, Allowed),
                (usize::MAX, false, without_login),
            ] {
                let check = check_length(length, &window, || is_admitted);
                assert_eq!(
                    check, expected,
                    "{length} B after {answered} of {asked} replies"
                );
            }
        }
    }
}
