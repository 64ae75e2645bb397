//! Calls a program's async closure so that the future can be spawned.

/// A future that borrows its closure is not known to be `Send` (rust-lang/rust#139475). This one
/// owns a clone instead.
pub(crate) async fn call<A, T>(callback: impl AsyncFnOnce(A) -> T, argument: A) -> T {
    callback(argument).await
}
