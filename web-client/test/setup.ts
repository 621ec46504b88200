/// <reference types="vite/client" />

import { DOMParser } from "@xmldom/xmldom";
import * as fc from "fast-check";

// Node.js has no parser for XML.
Object.assign(globalThis, { DOMParser });

// A commit always gets the same cases. XMPP_SEEDS is a range, whose first seed selects others.
fc.configureGlobal({ seed: Number.parseInt(import.meta.env.XMPP_SEEDS ?? "1", 10) });
