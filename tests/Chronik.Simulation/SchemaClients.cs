using System.Text.Json;
using Chronik.Broker.Schemas;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Schemas;
using Chronik.Storage;

namespace Chronik.Simulation;

/// <summary>
/// Nodes of the schema registry, which register and delete schemas in one compacted log. Each reads it in small pages, pauses between
/// reading and writing, and sometimes restarts.
/// </summary>
internal sealed class SchemaClients(Simulation sim, SimRandom random)
{
    private const int LogGroup = 1;

    private readonly SchemaCache _cache = new(SchemaParser.Parse);
    private readonly SchemaLogReader[] _readers = [NewReader(), NewReader(), NewReader()];
    private readonly Dictionary<int, string> _given = [];
    private readonly List<StoredSchema> _answered = [];
    private readonly HashSet<string> _deleting = [];
    private readonly List<string> _deleted = [];
    private int _subjects;
    private bool _stopped;

    public void Begin() => sim.After(random.Exponential(60_000), () =>
    {
        if (_stopped) return;
        Begin();
        int node = random.Chance(0.02) ? 0 : 1 + random.Next(2); // The first one is idle for so long that it misses tombstones.
        if (random.Chance(0.02)) _readers[node] = NewReader();
        CatchUp(_readers[node], Change);
    });

    public void Stop() => _stopped = true;

    /// <summary>Every node, and one that has just started, must know all that was answered.</summary>
    public void Check()
    {
        foreach (SchemaLogReader reader in _readers.Append(NewReader()))
        {
            bool isRead = false;
            for (long end = sim.Now + sim.Parameters.ProgressWithin; !isRead; sim.RunUntil(() => isRead, 1_000_000))
            {
                if (sim.Now > end) throw new SimulationFailure("the registry cannot read its log");
                CatchUp(reader, _ => isRead = true);
            }
        }
    }

    private static SchemaLogReader NewReader() => new(Guid.Empty, _ => { }); // The log also has the records of other clients.

    private void CatchUp(SchemaLogReader reader, Action<SchemaLogReader> then)
    {
        (int answered, int deleted) = (_answered.Count, _deleted.Count);
        sim.AtLeader(LogGroup, random, leader => leader.Confirm(() =>
        {
            if (!leader.IsLeading || ReadPage(leader, reader.Next) is not { } page) return;
            if (!reader.Take(page))
            {
                CatchUp(reader, then);
                return;
            }

            Verify(reader.Image, answered, deleted);
            then(reader);
        }));
    }

    private SchemaPage? ReadPage(ReplicaHost leader, long from)
    {
        try
        {
            SchemaPage page = SchemaPage.Read(leader.View, from, (int)random.Logarithmic(2_000, 100_000));
            return sim.Plant.Shell == ShellFault.MissTombstones ? page with { TombstonesTo = 0 } : page;
        }
        catch (StorageException damage) when (damage.IsDamage && leader.Node.Disk.IsSuspect)
        {
            leader.Node.Plan(0, () => leader.Suspect(damage.Message));
            return null;
        }
    }

    private void Verify(RegistryImage image, int answered, int deleted)
    {
        foreach (StoredSchema schema in _answered.Take(answered).Where(one => !_deleting.Contains(one.Subject)))
            if (image.Find(new SchemaId(schema.Id))?.Text != schema.Text) throw new SimulationFailure($"id {schema.Id} is not readable");
        if (_deleted.Take(deleted).FirstOrDefault(subject => image.Versions(subject).Any()) is { } back)
            throw new SimulationFailure($"the subject {back} is still there after its hard delete");
    }

    private void Change(SchemaLogReader reader)
    {
        RegistryImage image = reader.Image;
        StoredSchema[] known = [.. image.InContext(SubjectName.DefaultContext)];
        if (known.Length == 0 || random.Chance(0.4))
        {
            string schema = $$"""{"type":"fixed","name":"Code","size":{{++_subjects}}}""";
            SchemaRequest request = SchemaRequest.Read(JsonSerializer.SerializeToElement(new { schema }), normalizes: false);
            Write(reader.Next, Registration.Register(image, _cache, $"s{_subjects}", request), Registers);
            return;
        }

        StoredSchema victim = random.Chance(0.5) ? known.MaxBy(one => one.Id)! : random.Pick(known);
        if (victim.IsDeleted) _deleting.Add(victim.Subject);
        Write(reader.Next, Deletion.DeleteSubject(image, victim.Subject, isPermanent: victim.IsDeleted), _ =>
        {
            if (victim.IsDeleted) _deleted.Add(victim.Subject);
        });
    }

    private void Registers(StoredSchema schema)
    {
        if (!_given.TryAdd(schema.Id, schema.Subject))
            throw new SimulationFailure($"id {schema.Id} is given to {_given[schema.Id]} and to {schema.Subject}");
        _answered.Add(schema);
    }

    private void Write<T>(long offset, RegistryChange<T> change, Action<T> answered) => sim.AtLeader(LogGroup, random, leader =>
    {
        if (_stopped) return;
        sim.Builder.Clear();
        foreach (SchemaRecord record in change.Records) leader.AddKeyedRecord(record.Key, record.Value);
        leader.AppendBuilt(
            result =>
            {
                if (result.Error == KafkaError.None) answered(change.Answer);
            },
            (bytes, sink) => new BatchAppend(bytes, RequiredAcks.All, sink, 0) { ExpectedOffset = new KafkaOffset(offset) });
    });
}
