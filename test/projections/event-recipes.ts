/** The part of `command-table.ts` that has training and webhooks. */
import type { Recipe } from './command-table.ts';

export const EVENT_RECIPES: Readonly<Record<string, Recipe>> = {};

export const EVENT_WEIGHTS: Readonly<Record<string, number>> = {};
