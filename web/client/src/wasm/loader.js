// The build appends this to each module's bindings. The WebAssembly is inline, so that neither a
// bundler nor a web server has to know about it. Hex compresses a fifth better than base64.
/* global __wbg_init */

let loading;

export function load() {
  if (!loading) {
    const text = "WASM_IN_HEX";
    const digit = (at) => text.charCodeAt(at) - (text.charCodeAt(at) < 97 ? 48 : 87);
    const bytes = new Uint8Array(text.length / 2);
    for (let at = 0; at < bytes.length; at++) bytes[at] = digit(2 * at) * 16 + digit(2 * at + 1);
    loading = __wbg_init({ module_or_path: bytes });
  }
  return loading;
}
