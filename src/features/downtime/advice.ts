import { quoteShellWord } from '../../model/shell-words.js';

export const startCommand = (stack: string): string => `shoal stack start ${quoteShellWord(stack)}`;

export const endMaintenanceCommand = (stack: string): string => `shoal stack maintenance off ${quoteShellWord(stack)}`;

export const maintenanceWarning = (stack: string): string =>
  `stack ${stack} is in maintenance mode, so visitors get the maintenance page. To end it: ${endMaintenanceCommand(stack)}`;
