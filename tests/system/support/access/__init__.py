"""The property test of docs/concepts/access.md. test_access.py runs it.

A step is a line such as `disable ann`: the name of a method that both `Model` and `World` have,
and its arguments. After each step, both report facts such as `ann enters hall`, which must match.

| Module | Contents |
|---|---|
| `state` | the data of the model, and the rights that follow from it |
| `model`, `model_directory`, `model_groups`, `model_import` | what each step does to that data, without I/O |
| `expected` | the facts according to the model |
| `world` | what each step does to a real node |
| `deployment`, `app`, `directory`, `source` | the node, clients, directories and an old server |
| `observed` | the facts according to real clients |
| `sequences`, `play` | generate sequences, play them, and shorten one that fails |
"""
