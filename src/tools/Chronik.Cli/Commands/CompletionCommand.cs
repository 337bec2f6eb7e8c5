using System.CommandLine;
using System.CommandLine.Completions;

namespace Chronik.Cli;

/// <summary><c>chronik completion</c>: prints a completion script for the shell, and answers that script's requests.</summary>
internal static class CompletionCommand
{
    public static Command Create(Terminal terminal, OptionUse use)
    {
        Argument<string?> shell = new("SHELL") { Arity = ArgumentArity.ZeroOrOne };
        shell.AcceptOnlyFromAmong("bash", "zsh", "powershell");
        Option<string?> line = new("--line") { Hidden = true };
        Option<int> position = new("--position") { Hidden = true };
        Command command = new("completion", "Prints a script that lets your shell complete commands, topics and groups")
        {
            shell, line, position,
        };
        command.SetAction(parsed =>
        {
            if (use.Read(parsed, line) is { } typed)
            {
                foreach (CompletionItem item in Complete(typed, use.Read(parsed, position)))
                    terminal.Text.WriteLine(item.InsertText ?? item.Label);
                return ExitCodes.Done;
            }

            if (parsed.GetValue(shell) is not { } name)
                throw new CommandException("completion needs a shell: bash, zsh or powershell", ExitCodes.Usage);
            using StreamReader script = new(typeof(CompletionCommand).Assembly.GetManifestResourceStream(name)!);
            terminal.Text.Write(script.ReadToEnd().ReplaceLineEndings("\n")); // bash and zsh refuse carriage returns.
            return ExitCodes.Done;
        });
        return command;

        IEnumerable<CompletionItem> Complete(string typed, int at)
        {
            int program = typed.IndexOf(' ', StringComparison.Ordinal) + 1; // The parser expects no program name.
            Command all = CommandTree.Create(terminal);
            // The program runs these outside the tree, because they do not take its common options.
            all.Add(new LocalCommand(terminal.Text, terminal.Errors, new ProfileStore(terminal.Variables)).Create());
            all.Add(BrokerCommand.CreateTakeOver());
            foreach (Option option in BrokerCommand.Create().Options) all.Add(option);
            return all.Parse(typed[program..]).GetCompletions(Math.Clamp(at - program, 0, typed.Length - program));
        }
    }
}
