declare module 'undici/lib/llhttp/llhttp-wasm.js' {
  const code: Uint8Array;
  export default code;
}
