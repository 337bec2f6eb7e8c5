using System.CommandLine;
using Chronik.Clients;

namespace Chronik.Cli;

/// <summary><c>chronik dead-letter</c>: lists the dead letters of share groups, and sends their records back.</summary>
internal sealed class DeadLetterCommands(Runner run)
{
    private readonly Argument<string> _topic = run.Topic<string>("TOPIC");
    private readonly PlaceOptions _place = new();
    private readonly Option<string?> _from = new("--from") { Description = $"Only from here on: {Position.Forms}", HelpName = "POSITION" };
    private readonly Option<bool> _all = new("--all") { Description = "All letters up to the present end" };
    private readonly Option<bool> _dry = new("--dry-run") { Description = "Say what would be sent, but send nothing" };
    private readonly Option<string[]> _trust = new("--trust")
    {
        Description = "Send letters to this topic also if the cluster cannot confirm them; may be repeated",
        HelpName = "TOPIC",
    };

    public Command Create()
    {
        Command list = new("list", "Lists the letters in a topic: origin, group, deliveries and cause") { _topic, _place.Partition, _from };
        Command resend = new("resend", $"Sends the records of letters back to their partitions. {LetterResend.Consequences}")
        {
            _topic, _place.Partition, _place.Offset, _all, _from, _trust, _dry, run.Yes,
        };
        run.Set(list, ListAsync);
        run.Set(resend, ResendAsync);
        return new("dead-letter", "Lists the records that share groups gave up on, and sends them back") { list, resend };
    }

    private Task<LetterResend> SendAsync(Session session, LetterRange range, bool isDry) =>
        LetterResend.RunAsync(session.Cluster, range, isDry, session.Get(_trust) ?? []);

    private Task<LetterRange> RangeAsync(Session session) => LetterRange.FromAsync(
        session.Cluster, session.Get(_topic), Position.Parse(session.Get(_from) ?? "start", DateTimeOffset.Now),
        session.Get(_place.Partition));

    private async Task ListAsync(Session session)
    {
        IReadOnlyList<DeadLetter> all = await (await RangeAsync(session))
            .ReadAsync(session.Cluster, (partition, in _, in record) => DeadLetter.Read(partition, record))
            .SelectMany(page => page).ToListAsync(session.Stop);
        if (all.Count > 0 && all.All(letter => letter.Origin is null))
            throw new CommandException($"{session.Get(_topic)} has no letters. Name the group's errors.deadletterqueue.topic.name");
        session.Show(all, Json.Default.IReadOnlyListDeadLetter, letters =>
        {
            Table table = new("TIME", "PARTITION", "OFFSET", "ORIGIN", "GROUP", "DELIVERIES", "CAUSE");
            foreach (DeadLetter letter in letters)
            {
                table.Add(
                    LocalTime.Format(letter.Timestamp, session.Terminal.IsOutputRead), $"{letter.Partition}", $"{letter.Offset}",
                    RecordPrinter.Cell(letter.Origin?.ToString()), RecordPrinter.Cell(letter.Group), WholeNumbers.Text(letter.Deliveries),
                    RecordPrinter.Cell(letter.Cause));
            }

            return table;
        });
    }

    private async Task ResendAsync(Session session)
    {
        bool isMany = session.Get(_all) || session.Get(_from) is not null;
        LetterRange range = (_place.PlaceOf(session), isMany) switch
        {
            (null, true) => await RangeAsync(session),
            ((int partition, long offset), false) => LetterRange.One(session.Get(_topic), partition, offset),
            _ => throw CommandException.Usage("name either one letter with --partition and --offset, or many with --all or --from"),
        };
        LetterResend result = await SendAsync(session, range, isDry: true);
        if (!session.Get(_dry))
        {
            session.Confirm($"{LetterResend.Consequences}\nSend {result.Summary}?");
            result = await SendAsync(session, range, isDry: false);
        }

        session.Say($"{(session.Get(_dry) ? "Would send" : "Sent")} {result.Summary}.\n{LetterResend.Consequences}");
        await session.Terminal.Text.FlushAsync(session.Stop);
        CommandException.ThrowIfAny(result.Refusals);
    }
}
