// Without a configuration of its own, vitest would use that of the repository.
export default {};
