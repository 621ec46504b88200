// The tests share no state, and a worker for each file would cost more than they do.
export default { test: { setupFiles: ["test/setup.ts"], isolate: false, maxWorkers: 1, testTimeout: 120_000 } };
