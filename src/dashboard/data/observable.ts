import { useEffect, useState } from 'preact/hooks';

/** A value that components show, and follow. */
export class Observable<T> {
  private readonly listeners = new Set<() => void>();

  /** Counts the changes. */
  changes = 0;

  constructor(private current: T) {}

  get value(): T {
    return this.current;
  }

  set(value: T): void {
    this.current = value;
    this.notify();
  }

  /** Also after a change inside of the value. */
  notify(): void {
    this.changes++;
    for (const call of [...this.listeners]) call();
  }

  subscribe(call: () => void): () => void {
    this.listeners.add(call);
    return () => this.listeners.delete(call);
  }
}

/** The value; the component is drawn again when it changes. */
export function useObservable<T>(observable: Observable<T>): T {
  const [, draw] = useState({});
  const drawn = observable.changes;
  useEffect(() => {
    const unsubscribe = observable.subscribe(() => draw({}));
    if (observable.changes !== drawn) draw({}); // it changed after it was drawn, and before somebody listened
    return unsubscribe;
  }, [observable]);
  return observable.value;
}
