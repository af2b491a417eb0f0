import type { Page } from 'playwright-core';

// Runs in the browser. Logs and preformatted text scroll sideways by design.
const script = `(async () => {
  for (let frame = 0; frame < 3; frame++) await new Promise(requestAnimationFrame);
  const { scrollWidth, clientWidth } = document.documentElement;
  const faults = scrollWidth > clientWidth ? ['overflows: the page'] : [];
  const root = document.querySelector('dialog[open]') ?? document.querySelector('main');
  const texts = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    const { data, parentElement } = texts.currentNode;
    const range = new Range();
    range.selectNode(texts.currentNode);
    const { right, width } = range.getBoundingClientRect();
    if (width === 0 || !data.trim() || parentElement.closest('pre, .log-list, .visually-hidden')) continue;
    const lines = new Set([...range.getClientRects()].map(({ top }) => top)).size;
    if (lines > 1 && width < (lines > 2 || !/[ -]/.test(data) ? 100 : 40)) faults.push('squeezed: ' + data);
    for (let box = parentElement; box !== root.parentElement; box = box.parentElement) {
      if (box.clientWidth === 0 || right <= box.getBoundingClientRect().right + 1) continue;
      faults.push('overflows: ' + data);
      break;
    }
  }
  return faults;
})()`;

/** Text of the page, or of its open dialog, that leaves its box, is cut off, or has only a few letters on each line. */
export const layoutFaults = (page: Page): Promise<string[]> => page.evaluate(script);
