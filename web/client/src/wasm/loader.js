// The build appends this to each module's bindings. The WebAssembly is inline, so that neither a
// bundler nor a web server has to know about it. `encode` in xtask/src/npm.rs describes the text.
/* global __wbg_init */

let loading;

export function load() {
  if (!loading) {
    const text = "WASM_AS_TEXT";
    const bytes = new Uint8Array(text.length);
    let length = 0;
    for (let at = 0; at < text.length; at++) {
      const digit = text.charCodeAt(at) - 35;
      if (digit < 86) bytes[length++] += digit;
      else bytes[length] = (digit - 85) * 86;
    }
    loading = __wbg_init({ module_or_path: bytes.subarray(0, length) });
  }
  return loading;
}
