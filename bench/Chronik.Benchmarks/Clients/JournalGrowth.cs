using System.Diagnostics;
using Akka.Actor;

namespace Chronik.Benchmarks;

/// <summary>Lets actors fill a journal.</summary>
internal static class JournalGrowth
{
    public const string Crowd = "crowd-";
    public const int CrowdEvents = 3;
    public const int SpreadActors = 62;
    public const int TaggedEvents = 10;

    private const int Fillers = 1000;
    private const int FillerGroup = 10; // PersistAll shortens the run. The groups are small enough to share batches.

    /// <summary>Writes in passes, so that the events of one actor lie far apart.</summary>
    public static async Task AddCrowdAsync(Application app, int actors)
    {
        IActorRef[] crowd = await app.OpenAllAsync(Crowd, actors);
        for (int pass = 0; pass < CrowdEvents; pass++)
        {
            // Akka.Persistence.Sql refuses more than 5,000 pending writes.
            foreach (IActorRef[] some in crowd.Chunk(2000)) await Task.WhenAll(some.Select(actor => new Write(1).SendTo(actor)));
        }

        await Application.StopAsync(crowd);
        Machine.Progress($"{app.Name} has {actors:N0} actors with {CrowdEvents} events");
    }

    /// <summary>In each step, each spread actor writes one event among those of the fillers. A few have the actor's id as a tag.</summary>
    public static async Task AddAsync(Application app, string prefix, int steps, int events)
    {
        IActorRef[] spread = await app.OpenAllAsync(prefix, SpreadActors);
        IActorRef[] fillers = await app.OpenAllAsync($"filler-{prefix}", Fillers);
        Stopwatch silence = Stopwatch.StartNew();
        for (int step = 0, written = 0, next = 0; step < steps; step++)
        {
            List<Task> writes = [];
            for (int number = 0; number < SpreadActors; number++)
            {
                bool isTagged = step * TaggedEvents % steps < TaggedEvents;
                writes.Add(new Write(1, tag: isTagged ? $"{prefix}{number}" : null).SendTo(spread[number]));
                long due = events * (step * SpreadActors + number + 1L) / (steps * SpreadActors);
                for (written++; written + FillerGroup <= due; written += FillerGroup)
                    writes.Add(new Write(FillerGroup, FillerGroup).SendTo(fillers[next++ % Fillers]));
            }

            await Task.WhenAll(writes).WaitAsync(Machine.Timeout);
            if (silence.Elapsed.TotalSeconds < 15 && step < steps - 1) continue;
            Machine.Progress($"{app.Name} has added {written:N0} of {events:N0} events");
            silence.Restart();
        }

        await Application.StopAsync([.. spread, .. fillers]);
    }
}
