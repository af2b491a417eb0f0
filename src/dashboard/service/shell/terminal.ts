import { FitAddon } from '@xterm/addon-fit';
import { Terminal } from '@xterm/xterm';

/** Connects a terminal in `box` to a new shell in the task. `onEnd` gets why it ended. Returns a function that closes both. */
export function openTerminal(box: HTMLElement, task: string, onEnd: (reason: string) => void): () => void {
  const styles: CSSStyleSheet[] = [];
  const style = getComputedStyle(box);
  const terminal = new Terminal({
    fontFamily: style.fontFamily,
    fontSize: 13,
    cursorBlink: true,
    theme: { background: style.backgroundColor, foreground: style.color, cursor: style.color },
  });
  const fit = new FitAddon();
  terminal.loadAddon(fit);
  withStyleSheets(styles, () => terminal.open(box));
  fit.fit();
  const query = new URLSearchParams({ columns: String(terminal.cols), rows: String(terminal.rows) });
  const socket = new WebSocket(`/shoal/tasks/${task}/shell?${query}`);
  socket.binaryType = 'arraybuffer';
  let ending = 'The connection to the manager was lost, and the shell has ended.';
  socket.addEventListener('message', ({ data }) => {
    if (data instanceof ArrayBuffer) terminal.write(new Uint8Array(data));
    else ending = describeEnd(JSON.parse(String(data)));
  });
  socket.addEventListener('close', () => {
    terminal.options.disableStdin = true;
    onEnd(ending);
  });
  const send = (data: string | Uint8Array<ArrayBuffer>) => {
    if (socket.readyState === WebSocket.OPEN) socket.send(data);
  };
  const encoder = new TextEncoder();
  terminal.onData((text) => send(encoder.encode(text)));
  terminal.onBinary((text) => send(Uint8Array.from(text, (character) => character.charCodeAt(0))));
  terminal.onResize(({ cols, rows }) => send(JSON.stringify({ columns: cols, rows })));
  terminal.attachCustomKeyEventHandler((event) => !copySelection(terminal, event));
  // Escape belongs to the programs in the terminal: it does not close the dialog.
  terminal.textarea?.addEventListener('keydown', (event) => event.key === 'Escape' && event.preventDefault());
  const observer = new ResizeObserver(() => fit.fit());
  observer.observe(box);
  terminal.focus();
  return () => {
    observer.disconnect();
    socket.close();
    terminal.dispose();
    document.adoptedStyleSheets = document.adoptedStyleSheets.filter((sheet) => !styles.includes(sheet));
  };
}

function describeEnd(message: { exitCode?: number; error?: string }): string {
  if (message.error !== undefined) return message.error;
  return `The shell has ended${message.exitCode ? ` with exit code ${message.exitCode}` : ''}.`;
}

/** Ctrl-C copies while text is selected, and interrupts the program otherwise. */
function copySelection(terminal: Terminal, event: KeyboardEvent): boolean {
  const isCopy =
    event.type === 'keydown' && event.ctrlKey && event.key.toLowerCase() === 'c' && terminal.hasSelection();
  if (!isCopy) return false;
  void navigator.clipboard.writeText(terminal.getSelection());
  terminal.clearSelection();
  return true;
}

/**
 * The terminal writes its styles into `<style>` elements, which the page's content policy forbids. While `call` runs, such elements put what is
 * written into them, then and later, into style sheets of the document instead, which scripts may make.
 */
function withStyleSheets(sheets: CSSStyleSheet[], call: () => void): void {
  const createElement = document.createElement;
  document.createElement = ((name: string, options?: ElementCreationOptions) => {
    if (name !== 'style') return createElement.call(document, name, options);
    const sheet = new CSSStyleSheet();
    sheets.push(sheet);
    document.adoptedStyleSheets = [...document.adoptedStyleSheets, sheet];
    const element = createElement.call(document, 'span');
    element.hidden = true;
    Object.defineProperty(element, 'textContent', { set: (css: string) => sheet.replaceSync(css) });
    return element;
  }) as typeof document.createElement;
  try {
    call();
  } finally {
    document.createElement = createElement;
  }
}
