import type { Task } from '../../model/types.js';
import type { View } from '../../store/view.js';

export const withReasons = (_view: View, task: Task, _now_ms: number): Task => task;
