/// <reference types="vite/client" />

import { DOMParser } from "@xmldom/xmldom";
import * as fc from "fast-check";

// Node.js has no parser for XML.
Object.assign(globalThis, { DOMParser });

// A commit always gets the same cases. VITE_SEED selects others.
fc.configureGlobal({ seed: Number(import.meta.env.VITE_SEED ?? 1) });
