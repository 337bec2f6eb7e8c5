using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Schemas;
using static Chronik.Cli.RegistryClient;

namespace Chronik.Cli;

/// <summary><c>chronik schema</c>. With --json, each command prints the registry's own answer.</summary>
internal sealed class SchemaCommands(Runner run)
{
    private const string Latest = "latest";

    private readonly RegistryOption _registry = new();
    private readonly Argument<string> _subject = new("SUBJECT") { Description = "For the values of the topic orders: orders-value" };

    public Command Create() => new("schema", "Manages the schemas of the schema registry")
    {
        _registry, List(), Get(), Diff(), Check(), Register(), Delete(), Compatibility(),
    };

    private static Argument<string?> Optional(string name, string description) =>
        new(name) { Description = description, Arity = ArgumentArity.ZeroOrOne };

    private static void Print(Session session, JsonElement answer, params IEnumerable<string> lines)
    {
        foreach (string line in session.IsJson ? [answer.GetRawText()] : lines)
            session.Terminal.Text.WriteLine(line);
    }

    private Command List()
    {
        Argument<string?> subject = Optional("SUBJECT", "List the versions of this subject");
        return Set(new("list", "Lists the subjects, or the versions of one") { subject }, async (session, registry) =>
        {
            JsonElement answer = await registry.GetAsync(session.Get(subject) is { } name ? $"{PathOf(name)}/versions" : "subjects");
            if (answer.GetArrayLength() == 0 && Nothing.TrySay(session, "There is no schema. `chronik schema register` adds one.")) return;
            Print(session, answer, answer.EnumerateArray().Select(one => TerminalText.Escape(one.ToString())));
        });
    }

    private Command Get()
    {
        Argument<string?> subject = Optional("SUBJECT", _subject.Description!);
        Argument<string?> version = Optional("VERSION", "By default the latest");
        Option<int?> id = new("--id") { Description = "The id that a record names, in place of a subject" };
        return Set(new("get", "Prints a schema") { subject, version, id }, async (session, registry) =>
        {
            JsonElement answer = await registry.GetAsync((session.Get(subject), session.Get(id)) switch
            {
                ({ } name, null) => PathOf(name, session.Get(version) ?? Latest),
                (null, { } number) => $"schemas/ids/{number}",
                _ => throw CommandException.Usage("schema get needs a SUBJECT or --id, and not both"),
            });
            Print(session, answer, SchemaLines.LayOut(SchemaContent.Read(answer)));
        });
    }

    private Command Diff()
    {
        Argument<string> old = new("OLD") { Description = "A version" };
        Argument<string?> next = Optional("NEW", "Another version; by default the latest");
        return Set(new("diff", "Shows how two versions differ") { _subject, old, next }, async (session, registry) =>
        {
            JsonElement before = await registry.GetAsync(PathOf(session.Get(_subject), session.Get(old)));
            JsonElement after = await registry.GetAsync(PathOf(session.Get(_subject), session.Get(next) ?? Latest));
            IReadOnlyList<SchemaLine> lines = SchemaLines.Compare(SchemaContent.Read(before), SchemaContent.Read(after));
            JsonElement json = JsonSerializer.SerializeToElement(lines, JsonSerializerOptions.Web);
            Print(session, json, lines.Select(line => $"{line.Mark} {line.Text}"));
        });
    }

    private Command Check()
    {
        Command command = new("check", "Says whether a schema could be the next version, and ends with 1 if not") { _subject };
        SchemaFileOptions file = new(command);
        return Set(command, async (session, registry) =>
        {
            string path = $"compatibility/{PathOf(session.Get(_subject))}/versions?verbose=true";
            JsonElement answer = await registry.SendAsync(HttpMethod.Post, path, await file.ReadAsync(session));
            bool isCompatible = answer.FlagField("is_compatible") == true;
            IEnumerable<string> problems = answer.TryGetProperty("messages", out JsonElement messages)
                ? messages.EnumerateArray().Select(one => TerminalText.Escape(one.ToString()))
                : [];
            Print(session, answer, isCompatible ? [$"the schema is compatible with {session.Get(_subject)}"] : problems);
            await session.Terminal.Text.FlushAsync(session.Stop);
            if (!isCompatible) throw new CommandException($"the schema is not compatible with {session.Get(_subject)}");
        });
    }

    private Command Register()
    {
        Command command = new("register", "Adds a schema as the next version, unless the subject has it") { _subject };
        SchemaFileOptions file = new(command);
        return Set(command, async (session, registry) =>
        {
            string subject = session.Get(_subject);
            JsonElement answer = await registry.SendAsync(HttpMethod.Post, $"{PathOf(subject)}/versions", await file.ReadAsync(session));
            string version = answer.NumberField("version") is { } number ? $"version {number}, " : ""; // Older registries name none.
            Print(session, answer, $"{subject}: {version}id {answer.NumberField("id")}");
        });
    }

    private Command Delete()
    {
        Argument<string?> version = Optional("VERSION", "Only this version");
        Option<bool> permanent = new("--permanent") { Description = "After a deletion: also remove the schemas that old records need" };
        Command command = new("delete", "Deletes a subject or a version. Its ids stay readable") { _subject, version, permanent, run.Yes };
        return Set(command, async (session, registry) =>
        {
            string subject = session.Get(_subject);
            (string path, string name) = session.Get(version) is { } one
                ? (PathOf(subject, one), $"version {one} of {subject}")
                : (PathOf(subject), $"the subject {subject}");
            bool isPermanent = session.Get(permanent);
            session.Confirm(isPermanent ? $"Delete {name} for good, so that its records cannot be decoded?" : $"Delete {name}?");
            JsonElement answer = await registry.SendAsync(HttpMethod.Delete, isPermanent ? $"{path}?permanent=true" : path);
            Print(session, answer, $"{name} is deleted");
        });
    }

    private Command Compatibility()
    {
        Argument<string?> level = Optional("LEVEL", "BACKWARD, FORWARD or FULL, each also with _TRANSITIVE; or NONE");
        return Set(new("compatibility", "Shows or sets which changes a subject allows") { _subject, level }, async (session, registry) =>
        {
            string subject = session.Get(_subject);
            if (subject.Length == 0) throw CommandException.Usage("the subject is empty"); // This path would mean all subjects.
            string path = $"config/{Uri.EscapeDataString(subject)}";
            if (session.Get(level) is { } wanted)
                await registry.SendAsync(HttpMethod.Put, path, new JsonObject { ["compatibility"] = wanted.ToUpperInvariant() });
            JsonElement answer = await registry.GetAsync($"{path}?defaultToGlobal=true");
            Print(session, answer, $"{answer.TextField(RegistryConfig.LevelField)}");
        });
    }

    private Command Set(Command command, Func<Session, RegistryClient, Task> action)
    {
        run.SetAction(command, async session =>
        {
            _registry.WarnIfVariableWins(session);
            using RegistryClient registry = await _registry.OpenAsync(session);
            await action(session, registry);
        });
        return command;
    }
}
