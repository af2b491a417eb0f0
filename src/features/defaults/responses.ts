import type { DefaultsRestart, KeptSetting } from '../../model/types.js';

export interface Setting {
  Name: string;
  Value: string;
  /** `flag`: a flag or label overrides the default. `kept`: an earlier value was left in effect. */
  Source: 'default' | 'flag' | 'kept';
  /** The flag that overrides it, without dashes; '' if there is none. */
  Flag: string;
  /** The newest default. */
  Latest: string;
  /** What the newest default does. */
  Effect: string;
}

export type ServiceRestart = Pick<DefaultsRestart, 'ServiceID' | 'Service' | 'State' | 'Message'>;

export interface ClusterSettings {
  /** The cluster's defaults version. */
  Defaults: string;
  Latest: string;
  Settings: Setting[];
  Kept: KeptSetting[];
  /** The progress of the latest change of the defaults. */
  Restarts: ServiceRestart[];
}

export interface SettingChange {
  Name: string;
  Before: string;
  After: string;
  /** '' unless it changes to or from the newest default. */
  Effect: string;
  /** The services that it concerns in particular. */
  Services: string[];
}

export interface SettingsPlan {
  /** The defaults version before and after. */
  From: string;
  To: string;
  Changes: SettingChange[];
  Kept: KeptSetting[];
  /** The settings among `Kept` that only wait for the owner to confirm their preparation. */
  Unconfirmed: string[];
  /** Settings whose flag keeps them from getting the default. */
  Overridden: Setting[];
  Restarts: ServiceRestart[];
  Warnings: string[];
}

export const isUnfinished = ({ State }: ServiceRestart): boolean => State === 'pending' || State === 'restarting';
