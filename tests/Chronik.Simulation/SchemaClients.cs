using System.Text.Json;
using Chronik.Broker.Schemas;
using Chronik.Metadata;
using Chronik.Schemas;
using Chronik.Simulation.Checks;
using Chronik.Simulation.World;

namespace Chronik.Simulation;

/// <summary>Clients that register, delete and read schemas at the production registry of any node.</summary>
internal sealed class SchemaClients(Simulation sim, SimRandom random) : IWorkload
{
    private readonly HashSet<NodeSchemas> _changing = []; // A second change would wait for its turn, which wakes the thread pool.
    private readonly Dictionary<int, string> _given = sim.Former?.Clients<SchemaClients>()._given ?? [];
    private readonly List<StoredSchema> _answered = [];
    private readonly HashSet<string> _deleting = [];
    private readonly List<string> _deleted = [];
    private int _subjects = sim.Former?.Clients<SchemaClients>()._subjects ?? 0;
    private bool _stopped;

    public void Begin() => sim.Repeat(random, 60_000, () => _stopped, () =>
    {
        // The first node is idle for so long that it misses tombstones.
        Node node = sim.Nodes[random.Chance(0.02) ? 0 : 1 + random.Next(sim.Nodes.Count - 1)];
        Ask(node, async registry =>
        {
            await ReadAsync(registry);
            if (!_stopped) await ChangeAsync(registry, deletes: random.Chance(0.6));
        });
    });

    public void Stop() => _stopped = true;

    /// <summary>The last changes may be lost, but their ids must not be given again.</summary>
    public void TakenOver(bool hasLostRecords)
    {
        RaftGroupChecker log = sim.Topics.Of(TopicNames.Schemas)[0].Check;
        if (log.CommittedEnd == log.Records.LostEnd) return;
        _answered.Clear();
        _deleted.Clear();
    }

    /// <summary>Every node must know all that was answered, and register a schema.</summary>
    public void Check()
    {
        foreach (Node node in sim.Nodes.Where(node => node.IsUp))
        {
            bool isDone = false;
            sim.Retry(() => Ask(node, ReadAndRegisterAsync), () => isDone, $"the registry of node {node.Id}");

            async Task ReadAndRegisterAsync(NodeSchemas registry)
            {
                await ReadAsync(registry);
                if (!isDone && await ChangeAsync(registry, deletes: false)) isDone = true;
            }
        }
    }

    private static void Ask(Node node, Func<NodeSchemas, Task> request) => node.Services?.Tasks.Run(async () =>
    {
        try
        {
            await request(node.Services.Schemas);
        }
        catch (RegistryException)
        {
            // The node is starting, no leader answers in time, or another client has deleted the subject.
        }
    });

    private async Task ReadAsync(NodeSchemas registry)
    {
        (int answered, int deleted) = (_answered.Count, _deleted.Count);
        Verify(await registry.ReadAsync(image => image, default), answered, deleted);
    }

    private void Verify(RegistryImage image, int answered, int deleted)
    {
        foreach (StoredSchema schema in _answered.Take(answered).Where(one => !_deleting.Contains(one.Subject)))
            if (image.Find(new SchemaId(schema.Id))?.Text != schema.Text) throw new SimulationFailure($"id {schema.Id} is not readable");
        if (_deleted.Take(deleted).FirstOrDefault(subject => image.Versions(subject).Any()) is { } back)
            throw new SimulationFailure($"the subject {back} is still there after its hard delete");
    }

    /// <summary>False if the node is busy with another change.</summary>
    private async Task<bool> ChangeAsync(NodeSchemas registry, bool deletes)
    {
        if (!_changing.Add(registry)) return false;
        try
        {
            await (deletes ? DeleteAsync(registry) : RegisterAsync(registry));
            return true;
        }
        finally
        {
            _changing.Remove(registry);
        }
    }

    private async Task RegisterAsync(NodeSchemas registry)
    {
        string subject = $"s{++_subjects}";
        string schema = $$"""{"type":"fixed","name":"Code","size":{{_subjects}}}""";
        SchemaRequest request = SchemaRequest.Read(JsonSerializer.SerializeToElement(new { schema }), normalizes: false);
        StoredSchema stored =
            await registry.ChangeAsync("", image => Registration.Register(image, registry.Cache, subject, request), default);
        if (!_given.TryAdd(stored.Id, subject))
            throw new SimulationFailure($"id {stored.Id} is given to {_given[stored.Id]} and {subject}");
        _answered.Add(stored);
        sim.Used.Add(Feature.Schemas);
    }

    private async Task DeleteAsync(NodeSchemas registry)
    {
        StoredSchema[] known = [.. (await registry.RecentAsync(default)).InContext(SubjectName.DefaultContext).OrderBy(one => one.Id)];
        if (known.Length == 0) return;
        StoredSchema victim = random.Chance(0.5) ? known[^1] : random.Pick(known);
        if (victim.IsDeleted) _deleting.Add(victim.Subject);
        await registry.ChangeAsync("", image => Deletion.DeleteSubject(image, victim.Subject, isPermanent: victim.IsDeleted), default);
        if (victim.IsDeleted) _deleted.Add(victim.Subject);
    }
}
