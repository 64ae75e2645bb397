// The build appends this to each module's bindings. The WebAssembly is inline, so that neither a
// bundler nor a web server has to know about it.
/* global __wbg_init */

let loading;

export function load() {
  if (!loading) {
    const text = atob("WASM_IN_BASE64");
    const bytes = new Uint8Array(text.length);
    for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
    loading = __wbg_init({ module_or_path: bytes });
  }
  return loading;
}
