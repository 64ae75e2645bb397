//! A safe wrapper around the acceptor's part of GSS-API (RFC 2744). MIT's library is loaded at run
//! time, so that only servers with a keytab need it. Its calls read and write files, and so they
//! block.

use core::ffi::{CStr, c_char, c_int, c_void};
use core::ptr::{null, null_mut};
use core::{fmt, slice};
use std::sync::Arc;

pub(super) const LIBRARY: &str = "libgssapi_krb5.so.2";
/// 1.2.840.113554.1.2.2, the mechanism Kerberos 5.
pub(super) const KERBEROS: &[u8] = b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02";
/// 1.2.840.113554.1.2.2.1, the type of names such as `service/host@REALM`.
const PRINCIPAL_NAME: &[u8] = b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01";
const COMPLETE: u32 = 0;
const INDEFINITE: u32 = u32::MAX;
const ACCEPT_ONLY: c_int = 2;
const MAJOR_CODE: c_int = 1;
const MINOR_CODE: c_int = 2;

type Handle = *mut c_void;
type Release = unsafe extern "C" fn(*mut u32, *mut Handle) -> u32;

#[repr(C)]
struct Buffer {
    length: usize,
    value: *const u8,
}

#[repr(C)]
struct Oid {
    length: u32,
    elements: *const u8,
}

/// Both `gss_OID_set_desc` and `gss_key_value_set_desc` have a count and a pointer, but the counts
/// differ in width.
#[repr(C)]
struct Set<Count, T> {
    count: Count,
    elements: *const T,
}

impl Buffer {
    const EMPTY: Self = Self {
        length: 0,
        value: null(),
    };

    const fn of(bytes: &[u8]) -> Self {
        Self {
            length: bytes.len(),
            value: bytes.as_ptr(),
        }
    }
}

impl Oid {
    const fn of(bytes: &'static [u8]) -> Self {
        Self {
            length: bytes.len() as u32,
            elements: bytes.as_ptr(),
        }
    }
}

/// Declares the library with these functions, each of which first takes a pointer to the minor
/// status and returns the major one.
macro_rules! library {
    ($($name:ident($($parameter:ty),*);)*) => {
        pub(super) struct Library {
            $($name: unsafe extern "C" fn(*mut u32, $($parameter),*) -> u32,)*
            _loaded: libloading::Library,
        }

        impl Library {
            pub(super) fn load() -> Result<Arc<Self>, libloading::Error> {
                // SAFETY: the signatures are those of gssapi.h and gssapi_ext.h, and the pointers
                // never outlive `_loaded`.
                unsafe {
                    let loaded = libloading::Library::new(LIBRARY)?;
                    Ok(Arc::new(Self {
                        $($name: *loaded.get(stringify!($name).as_bytes())?,)*
                        _loaded: loaded,
                    }))
                }
            }
        }
    };
}

library! {
    gss_import_name(&Buffer, &Oid, &mut Handle);
    gss_canonicalize_name(Handle, &Oid, &mut Handle);
    gss_display_name(Handle, &mut Buffer, Handle);
    gss_acquire_cred_from(
        Handle, u32, &Set<usize, Oid>, c_int, &Set<u32, [*const c_char; 2]>, &mut Handle, Handle, Handle
    );
    gss_accept_sec_context(
        &mut Handle, Handle, &Buffer, Handle, &mut Handle, Handle, &mut Buffer, Handle, Handle, Handle
    );
    gss_inquire_context(Handle, Handle, &mut Handle, Handle, Handle, Handle, Handle, Handle);
    gss_wrap(Handle, c_int, u32, &Buffer, Handle, &mut Buffer);
    gss_unwrap(Handle, &Buffer, &mut Buffer, Handle, Handle);
    gss_display_status(u32, c_int, Handle, &mut u32, &mut Buffer);
    gss_release_buffer(&mut Buffer);
    gss_release_name(*mut Handle);
    gss_release_cred(*mut Handle);
    gss_delete_sec_context(&mut Handle, Handle);
}

/// A failed call, with the library's message.
#[derive(Debug)]
pub(crate) struct Error(String);

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl core::error::Error for Error {}

/// A name or a credential, which is released on drop.
pub(super) struct Owned<'a> {
    handle: Handle,
    release: &'a Release,
}

impl<'a> Owned<'a> {
    const fn new(release: &'a Release) -> Self {
        Self {
            handle: null_mut(),
            release,
        }
    }
}

impl Drop for Owned<'_> {
    fn drop(&mut self) {
        if !self.handle.is_null() {
            // SAFETY: the library made this handle, and nothing else releases it.
            unsafe { (self.release)(&mut 0, &raw mut self.handle) };
        }
    }
}

impl Library {
    /// The full form of a principal, which has the default realm if it names none.
    pub(super) fn qualified(&self, principal: &str) -> Result<String, Error> {
        let (name, mut full) = (self.name(principal)?, Owned::new(&self.gss_release_name));
        // SAFETY: the name is alive.
        self.call(|minor| unsafe {
            (self.gss_canonicalize_name)(minor, name.handle, &Oid::of(KERBEROS), &mut full.handle)
        })?;
        self.text_of(&full)
    }

    /// The credential that accepts tickets for this principal, and no mechanism other than
    /// Kerberos.
    pub(super) fn credential(&self, keytab: &CStr, principal: &str) -> Result<Owned<'_>, Error> {
        self.credential_of(keytab, &self.name(principal)?)
    }

    /// Like Java, tries the principal's keys whatever their version numbers. The library does so
    /// only for a credential without a name, which accepts any principal in the keytab.
    pub(super) fn accept_any_version(
        self: &Arc<Self>,
        keytab: &CStr,
        principal: &str,
        token: &[u8],
    ) -> Option<Accepted> {
        let mut name = Owned::new(&self.gss_release_name);
        let accepted = self
            .accept(&self.credential_of(keytab, &name).ok()?, token)
            .ok()?;
        let (context, none) = (accepted.context.handle, null_mut());
        // SAFETY: the context is alive, and the null outputs are optional.
        self.call(|minor| unsafe {
            (self.gss_inquire_context)(
                minor,
                context,
                none,
                &mut name.handle,
                none,
                none,
                none,
                none,
                none,
            )
        })
        .ok()?;
        (self.text_of(&name).ok()? == self.qualified(principal).ok()?).then_some(accepted)
    }

    fn credential_of(&self, keytab: &CStr, name: &Owned<'_>) -> Result<Owned<'_>, Error> {
        let (mechanism, source) = (Oid::of(KERBEROS), [c"keytab".as_ptr(), keytab.as_ptr()]);
        let mechanisms = Set {
            count: 1,
            elements: &raw const mechanism,
        };
        let store = Set {
            count: 1,
            elements: &raw const source,
        };
        let mut credential = Owned::new(&self.gss_release_cred);
        // SAFETY: everything that the sets point to outlives the call, and the null outputs are
        // optional.
        self.call(|minor| unsafe {
            (self.gss_acquire_cred_from)(
                minor,
                name.handle,
                INDEFINITE,
                &mechanisms,
                ACCEPT_ONLY,
                &store,
                &mut credential.handle,
                null_mut(),
                null_mut(),
            )
        })?;
        Ok(credential)
    }

    /// Checks a client's first token, which is all that Kerberos needs.
    pub(super) fn accept(
        self: &Arc<Self>,
        credential: &Owned<'_>,
        token: &[u8],
    ) -> Result<Accepted, Error> {
        let mut context = Context {
            handle: null_mut(),
            library: Arc::clone(self),
        };
        let mut client = Owned::new(&self.gss_release_name);
        // SAFETY: the credential and the token are alive, and the null arguments are optional.
        let reply = self.output(|minor, reply| unsafe {
            (self.gss_accept_sec_context)(
                minor,
                &mut context.handle,
                credential.handle,
                &Buffer::of(token),
                null_mut(),
                &mut client.handle,
                null_mut(),
                reply,
                null_mut(),
                null_mut(),
                null_mut(),
            )
        })?;
        Ok(Accepted {
            context,
            client: self.text_of(&client)?,
            reply,
        })
    }

    fn name(&self, principal: &str) -> Result<Owned<'_>, Error> {
        let (text, kind) = (Buffer::of(principal.as_bytes()), Oid::of(PRINCIPAL_NAME));
        let mut name = Owned::new(&self.gss_release_name);
        // SAFETY: the text outlives the call, which copies it.
        self.call(|minor| unsafe {
            (self.gss_import_name)(minor, &text, &kind, &mut name.handle)
        })?;
        Ok(name)
    }

    fn text_of(&self, name: &Owned<'_>) -> Result<String, Error> {
        // SAFETY: the name is alive, and the null output is optional.
        let text = self.output(|minor, text| unsafe {
            (self.gss_display_name)(minor, name.handle, text, null_mut())
        })?;
        // A lossy conversion would give different principals one name.
        String::from_utf8(text).map_err(|_| Error("the principal is not UTF-8".into()))
    }

    fn call(&self, function: impl FnOnce(&mut u32) -> u32) -> Result<(), Error> {
        let mut minor = 0;
        let (code, kind) = match function(&mut minor) {
            COMPLETE => return Ok(()),
            major if minor == 0 => (major, MAJOR_CODE),
            _ => (minor, MINOR_CODE),
        };
        let mut text = Buffer::EMPTY;
        // SAFETY: null stands for the default mechanism. A failure leaves the buffer empty.
        unsafe { (self.gss_display_status)(&mut 0, code, kind, null_mut(), &mut 0, &mut text) };
        Err(Error(String::from_utf8_lossy(&self.take(text)).into()))
    }

    /// Makes a call that fills a buffer.
    fn output(
        &self,
        function: impl FnOnce(&mut u32, &mut Buffer) -> u32,
    ) -> Result<Vec<u8>, Error> {
        let mut buffer = Buffer::EMPTY;
        let outcome = self.call(|minor| function(minor, &mut buffer));
        let bytes = self.take(buffer);
        outcome.map(|()| bytes)
    }

    /// Copies and releases a buffer that the library has filled.
    fn take(&self, mut buffer: Buffer) -> Vec<u8> {
        if buffer.value.is_null() {
            return Vec::new();
        }
        // SAFETY: the library allocated this many bytes, and they are not used after their release.
        unsafe {
            let bytes = slice::from_raw_parts(buffer.value, buffer.length).to_vec();
            (self.gss_release_buffer)(&mut 0, &mut buffer);
            bytes
        }
    }
}

/// A valid ticket.
pub(super) struct Accepted {
    pub(super) context: Context,
    /// The client's principal.
    pub(super) client: String,
    /// The server's proof of its identity; empty unless the client has asked for one.
    pub(super) reply: Vec<u8>,
}

/// The keys that the server shares with one client.
pub(super) struct Context {
    handle: Handle,
    library: Arc<Library>,
}

// SAFETY: MIT's contexts may move between threads, as long as only one uses them at a time.
unsafe impl Send for Context {}

impl Context {
    /// Signs a message without encrypting it.
    pub(super) fn wrap(&mut self, message: &[u8]) -> Result<Vec<u8>, Error> {
        let (library, message) = (&self.library, Buffer::of(message));
        // SAFETY: the context and the message are alive, and the null output is optional.
        library.output(|minor, token| unsafe {
            (library.gss_wrap)(minor, self.handle, 0, 0, &message, null_mut(), token)
        })
    }

    /// Verifies a token of the client, and returns its message.
    pub(super) fn unwrap(&mut self, token: &[u8]) -> Result<Vec<u8>, Error> {
        let (library, token) = (&self.library, Buffer::of(token));
        // SAFETY: the context and the token are alive, and the null outputs are optional.
        library.output(|minor, message| unsafe {
            (library.gss_unwrap)(minor, self.handle, &token, message, null_mut(), null_mut())
        })
    }
}

impl Drop for Context {
    fn drop(&mut self) {
        if !self.handle.is_null() {
            // SAFETY: the library made this handle, and nothing else releases it.
            unsafe { (self.library.gss_delete_sec_context)(&mut 0, &mut self.handle, null_mut()) };
        }
    }
}
