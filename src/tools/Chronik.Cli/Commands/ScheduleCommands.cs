using System.CommandLine;
using System.Text;
using Chronik.Admin;
using Chronik.Client;

namespace Chronik.Cli;

/// <summary><c>chronik schedule</c>: lists and cancels the records that wait in a topic with schedule.target.</summary>
internal static class ScheduleCommands
{
    public static Command Create(Runner run) =>
        new("schedule", "Lists and cancels the records that wait in a topic with schedule.target") { List(run), Cancel(run) };

    private static Command List(Runner run)
    {
        Argument<string> topic = run.TopicArgument<string>("TOPIC");
        Option<int> count = new("--count", "-n") { Description = "How many records to list", DefaultValueFactory = _ => 100 };
        Command command = new("list", "Lists the records that are delivered next, and says why delivery has stopped") { topic, count };
        run.SetAction(command, async session =>
        {
            if (session.Get(count) is < 0 or > Schedules.ListedMax)
                throw CommandException.Usage($"--count must be from 0 to {Schedules.ListedMax}");
            WaitingList<KeyedPlace> waiting = await WaitingPlaces.ListAsync(
                session.Cluster, session.Get(topic), session.Get(count), (partition, in _, in record) =>
                    new KeyedPlace(partition, record.Offset.Value, record.IsKeyNull ? null : Encoding.UTF8.GetString(record.Key)));
            session.PrintResult(waiting, Json.Default.WaitingListKeyedPlace, list =>
            {
                Table table = new("DUE", "PARTITION", "OFFSET", "ID", "KEY");
                foreach ((long due, string? id, KeyedPlace record) in list.Rows)
                {
                    string time = LocalTime.Format(due, session.Terminal.IsOutputRead);
                    table.Add(time, $"{record.Partition}", $"{record.Offset}", RecordPrinter.Cell(id), RecordPrinter.Cell(record.Key));
                }

                return table;
            });
            if (session.IsJson) return;
            if (waiting.Total > waiting.Rows.Count)
                session.PrintNote($"these are {waiting.Rows.Count} of {Words.Count(waiting.Total, "waiting record")}. --count lists more");
            if (waiting.IsIncomplete)
                session.PrintNote("it is not known how many records wait: some partitions are not counted at the moment");
            foreach (string problem in waiting.Problems) session.PrintNote(TerminalText.Escape(problem));
        });
        return command;
    }

    private static Command Cancel(Runner run)
    {
        Argument<string> topic = run.TopicArgument<string>("TOPIC");
        Option<string?> id = new("--id") { Description = "The one with this header chronik.schedule.id" };
        PlaceOptions place = new();
        Command command = new("cancel", "Cancels a waiting record") { topic, id, place.Partition, place.Offset };
        run.SetAction(command, async session =>
        {
            string name = session.Get(topic);
            await ((session.Get(id), place.PlaceOf(session)) switch
            {
                ({ Length: > 0 } named, null) => Schedules.CancelIdAsync(session.Cluster, name, session.Get(place.Partition), named),
                (null, (int partition, long offset)) => Schedules.CancelOffsetAsync(session.Cluster, name, partition, offset),
                _ => throw CommandException.Usage("name the record either with --id, or with --partition and --offset"),
            });
            session.PrintSuccess($"The cancellation is written. If such a record still waits, {name} does not deliver it.");
        });
        return command;
    }
}
