import { useLayoutEffect, useRef } from 'preact/hooks';
import { setQuery, useRoute } from '../data/route.js';

const parameter = 'search';

/** What is typed into the search box of this page; it is part of the address. */
export function useSearch(): (...texts: readonly (string | undefined)[]) => boolean {
  const words = (useRoute().query.get(parameter) ?? '').toLowerCase().split(/\s+/).filter(Boolean);
  return (...texts) => {
    const text = texts.join(' ').toLowerCase();
    return words.every((word) => text.includes(word));
  };
}

/** The key / moves the focus to it. */
export function SearchBox({ label }: { label: string }) {
  const value = useRoute().query.get(parameter) ?? '';
  const input = useRef<HTMLInputElement>(null);
  // Not a plain effect, which runs a frame later: a key that is pressed as the page appears would be lost.
  useLayoutEffect(() => {
    const onKey = (event: KeyboardEvent) => {
      const isTyping = event.target instanceof Element && event.target.matches('input, textarea, select, dialog *');
      if (event.key !== '/' || isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
      event.preventDefault();
      input.current?.focus();
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, []);
  return (
    <input
      ref={input}
      aria-keyshortcuts="/"
      type="search"
      class="search"
      placeholder={label}
      aria-label={label}
      value={value}
      onInput={(event) => setQuery(parameter, event.currentTarget.value)}
    />
  );
}
