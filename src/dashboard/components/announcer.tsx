import { Observable, useObservable } from '../data/observable.js';

const announcement = new Observable('');

/** Lets a screen reader say something that only the eye would notice. */
export function announce(text: string): void {
  announcement.set(text);
}

export function Announcer() {
  return (
    <div class="visually-hidden" role="status" aria-live="polite">
      {useObservable(announcement)}
    </div>
  );
}
