//! Every public name of `otterkeeper::files`, written by machine.

pub use otterkeeper::files as m0;
pub type T1 = otterkeeper::files::Dir;
pub fn f2(a0: &std::path::Path) -> std::io::Result<otterkeeper::files::Dir> { otterkeeper::files::Dir::new(a0) }
has!(otterkeeper::files::Dir: Clone + otterkeeper::files::Files);
#[derive(Clone)] pub struct Own4;
impl otterkeeper::files::File for Own4 { fn length(&self) -> std::io::Result<u64> { panic!() } fn read_all(&self) -> std::io::Result<Vec<u8>> { panic!() } fn write_at(&mut self, _1: u64, _2: &[u8]) -> std::io::Result<()> { panic!() } fn sync(&mut self) -> std::io::Result<()> { panic!() } }
#[derive(Clone)] pub struct Own6;
impl otterkeeper::files::Files for Own6 { type File = Own4; fn list(&self) -> std::io::Result<Vec<String>> { panic!() } fn open(&self, _1: &str) -> std::io::Result<Self::File> { panic!() } fn create(&self, _1: &str) -> std::io::Result<Self::File> { panic!() } fn rename(&self, _1: &str, _2: &str) -> std::io::Result<()> { panic!() } fn remove(&self, _1: &str) -> std::io::Result<()> { panic!() } fn sync_names(&self) -> std::io::Result<()> { panic!() } }
