using System.CommandLine;
using Chronik.Admin;
using Chronik.Client;

namespace Chronik.Cli;

/// <summary><c>chronik get</c>: prints the last record of a key, or its history.</summary>
internal sealed class GetCommand(Runner run)
{
    private readonly Argument<string> _topic = run.TopicArgument<string>("TOPIC");
    private readonly Argument<string> _key = new("KEY");
    private readonly Option<string> _type = new("--key-type") { Description = "What KEY is", DefaultValueFactory = _ => KeyBytes.Text };
    private readonly Option<bool> _history = new("--history") { Description = "All records of the key, oldest first" };
    private readonly Option<long?> _from = new("--from-version") { Description = "The history from this version on", HelpName = "N" };
    private readonly PrintOptions _print = new();
    private readonly RegistryOption _registry = new();

    public Command Create()
    {
        _type.AcceptOnlyFromAmong(KeyBytes.Types);
        Command command = new("get", "Prints the last record of a key, in a topic with key.index. Ends with 1 if there is none")
        {
            _topic, _key, _type, _history, _from, _registry,
        };
        foreach (Option option in _print.All) command.Add(option);
        run.SetAction(command, RunAsync);
        return command;
    }

    private async Task RunAsync(Session session)
    {
        string topic = session.Get(_topic);
        byte[] key = KeyBytes.Parse(session.Get(_key), session.Get(_type)!);
        if (session.Get(_from) < 1) throw CommandException.Usage("--from-version: versions begin at 1");
        using Progress progress = new(session.Terminal, isWanted: !session.Terminal.IsOutputRead);
        using SchemaLookup schemas = new(session, _registry);
        RecordOutput output = _print.OutputOf(session, schemas, progress, hasTopics: false, long.MaxValue);
        KeyReader reader = new(session.Cluster, topic);
        bool isHistory = session.Get(_history) || session.Get(_from) is not null;
        IAsyncEnumerable<KeyPage> pages = isHistory
            ? reader.HistoryAsync(key, session.Get(_from) ?? 0)
            : AsyncEnumerable.Repeat(await reader.LastAsync(key), 1);
        bool exists = false;
        await foreach (KeyPage page in pages)
        {
            exists |= !page.IsEmpty || page.Version > 0; // A key with a version exists, even if the page has none of its records.
            page.ForEach((in record) =>
            {
                if (record.IsValueNull && !isHistory) throw new CommandException($"{topic}: the key {session.Get(_key)} is deleted");
                output.PrintIfMatching(topic, page.Partition, record);
            });
            output.Flush();
        }

        if (!exists) throw new CommandException($"{topic}: no record has the key {session.Get(_key)}");
    }
}
