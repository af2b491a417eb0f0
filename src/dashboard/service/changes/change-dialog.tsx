import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { announce } from '../../components/announcer.js';
import { Dialog } from '../../components/dialog.js';
import { LossConsent } from '../../components/loss-consent.js';
import { type Loss, lossesOf } from '../../data/losses.js';
import { mayAct, session, type UserSession } from '../../data/session.js';
import type { PreviewObject } from '../api-objects.js';
import { PreviewDetails } from './preview-details.js';
import {
  applyChange,
  ChangedMeanwhileError,
  type ChangeRequest,
  isOutdated,
  requestPreview,
  type Versioned,
} from './send-change.js';

/** After the last keystroke. */
const previewDelay_ms = 250;

/** A change to an object of the API, which the user sees before it is made. */
export interface ObjectChange<T extends Versioned> {
  title: string;
  /** Name of the service that is changed. */
  service?: string;
  role: UserSession['role'];
  load: () => Promise<T>;
  /** Whether only the cluster, and no user, has written to the object in between. */
  isSame: (before: T, after: T) => boolean;
}

/**
 * Shows what a change would do, and makes it once the user agrees. `request`: undefined while the form is not filled in. What the user sees is computed
 * for one version of the object, and only that version is changed.
 */
export function ChangeDialog<T extends Versioned>(props: {
  change: ObjectChange<T>;
  request: ((object: T) => ChangeRequest) | undefined;
  /** Tells requests apart: a new one is previewed. */
  requestKey: string;
  /** What the button says; it may depend on the object. */
  action: string | ((object: T | undefined) => string);
  /** What speaks against the change; '' for nothing. */
  warning?: (object: T) => string;
  isDangerous?: boolean;
  /** For a screen reader, once it is done. */
  done: string;
  onClose: () => void;
  children?: (object: T) => ComponentChildren;
}) {
  const { change, request, requestKey, onClose } = props;
  const isAllowed = mayAct(change.role);
  const [object, setObject] = useState<T>();
  const [preview, setPreview] = useState<PreviewObject>();
  const [losses, setLosses] = useState<readonly Loss[]>([]);
  const [acceptsLosses, setAcceptsLosses] = useState(false);
  const mayApply = preview !== undefined && (losses.length === 0 || acceptsLosses);
  const [problem, setProblem] = useState('');
  const [isSending, setSending] = useState(false);
  const reload = () => {
    setPreview(undefined);
    return change.load().then(setObject, (error: Error) => setProblem(error.message));
  };
  useEffect(() => {
    if (isAllowed) void reload();
  }, []);
  const latest = useRef(0);
  useEffect(() => {
    const number = ++latest.current;
    setPreview(undefined);
    if (object === undefined || request === undefined) return;
    const show = (call: () => void) => {
      if (number === latest.current) call();
    };
    const timer = setTimeout(
      () =>
        requestPreview(object, request).then(
          (found) =>
            show(() => {
              setPreview(found.preview);
              setLosses(found.losses);
              setAcceptsLosses(false);
            }),
          // Only the cluster may have written to it since it was read: what is shown is still to come.
          (error: Error) => show(() => (isOutdated(error) ? void reload() : setProblem(error.message))),
        ),
      props.children ? previewDelay_ms : 0,
    );
    return () => clearTimeout(timer);
  }, [object, requestKey]);
  useEffect(() => setProblem(''), [requestKey]);
  const apply = async (event: Event) => {
    event.preventDefault();
    if (!object || !request || !mayApply || isSending) return;
    setSending(true);
    try {
      await applyChange(object, request, change.load, change.isSame, losses);
      announce(props.done);
      onClose();
    } catch (error) {
      const isChanged = error instanceof ChangedMeanwhileError;
      const losesMore = lossesOf(error).length > 0;
      setProblem(isChanged ? changedMeanwhile : losesMore ? moreLosses : (error as Error).message);
      setSending(false);
      if (isChanged || losesMore) await reload();
    }
  };
  const warning = (object && props.warning?.(object)) ?? '';
  if (!isAllowed) return <MissingRole title={change.title} role={change.role} onClose={onClose} />;
  return (
    <Dialog title={change.title} onClose={onClose}>
      <form class="change" onSubmit={apply}>
        {object && props.children?.(object)}
        <div aria-live="polite">
          {problem !== '' && (
            <p role="alert" class="problem">
              {problem}
            </p>
          )}
          {preview ? (
            <PreviewDetails preview={preview} service={change.service} />
          ) : (
            problem === '' && request !== undefined && <p class="muted">Preparing the preview …</p>
          )}
        </div>
        {preview && <LossConsent losses={losses} isGiven={acceptsLosses} onChange={setAcceptsLosses} />}
        {warning !== '' && (
          <p role="alert" class="change-warning">
            {warning}
          </p>
        )}
        <div class="form-actions">
          <button type="button" onClick={onClose}>
            Cancel
          </button>
          <button type="submit" class={props.isDangerous ? 'danger' : ''} disabled={!mayApply || isSending}>
            {typeof props.action === 'string' ? props.action : props.action(object)}
          </button>
        </div>
      </form>
    </Dialog>
  );
}

const changedMeanwhile =
  'Somebody else has changed it in the meantime, and nothing was overwritten. This is what your change would do now:';

const moreLosses = 'Nothing was changed, because the change would now lose more than was shown:';

/** For somebody who came by an address, without the button. */
export function MissingRole({
  title,
  role,
  onClose,
}: {
  title: string;
  role: UserSession['role'];
  onClose: () => void;
}) {
  return (
    <Dialog title={title} onClose={onClose}>
      <p>
        This needs the role <b>{role}</b>; yours is <b>{session.value?.role}</b>. An administrator of the cluster can
        give you an access token with that role:
      </p>
      <pre>shoal token create --role {role} NAME</pre>
    </Dialog>
  );
}
