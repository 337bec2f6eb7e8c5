using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Broker.Remote;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Simulation.Checks;
using Chronik.Simulation.World;

namespace Chronik.Simulation.Store;

/// <summary>A cluster that has lost all its disks. An operator lets another one replace it, from the bucket.</summary>
internal sealed class LostCluster
{
    private readonly Simulation _lost;
    private readonly SimRandom _random;

    private LostCluster(Simulation lost)
    {
        _lost = lost;
        Bucket = lost.Store!.Bucket;
        Bucket.Settle();
        Number = (lost.Former?.Number ?? 1) + 1;
        ClusterId = $"cluster {Number}";
        _random = new SimRandom(lost.Parameters.Seed ^ 0x1057);
        Plan = Restore();
        RequirePlanned(lost);
    }

    /// <summary>Null when the cluster was lost before it wrote anything to restore.</summary>
    public static LostCluster? Of(Simulation lost) =>
        lost.Store!.Bucket.List("cluster/", late: 0).Count > 0 ? new LostCluster(lost) : null;

    public Bucket Bucket { get; }

    /// <summary>The number of clusters so far.</summary>
    public int Number { get; }

    /// <summary>The id of the replacing cluster.</summary>
    public string ClusterId { get; }

    public RestorePlan Plan { get; }

    /// <summary>The records that a partition of the plan had.</summary>
    public FormerRecords RecordsOf(PartitionId id)
    {
        Group group = _lost.Topics.Find(id)!;
        return new FormerRecords(group.Check, Plan.Epoch, Plan.Find(id).End, _lost.Store!.Check.Of(group).LogStart);
    }

    /// <summary>Runs the production command with --force, and repeats it until the store has answered every request.</summary>
    private RestorePlan Restore()
    {
        PublishedMetadata metadata = new();
        metadata.Set(MetadataImage.Empty.Apply(new ClusterFormed(ClusterId), KafkaOffset.Zero), new KafkaOffset(1));
        ClusterRestore restore = new(new ObjectStoreOptions(new OperatorStore(Bucket, _random)), metadata, Submit);
        while (true)
        {
            try
            {
                return restore.Restore(new RestoreRequest(IsForced: true)).GetAwaiter().GetResult().Plan;
            }
            catch (ObjectStoreException failure) when (failure.IsTransient)
            {
                // The operator tries again.
            }
        }

        static Task<CommandDone> Submit(MetadataCommand command, TimeSpan timeout) =>
            Task.FromResult(new CommandDone(KafkaOffset.Zero, [new ItemResult(KafkaError.None, null)]));
    }

    /// <summary>Every range that a log named must be in the plan.</summary>
    private void RequirePlanned(Simulation lost)
    {
        foreach (Group group in lost.Topics.Living.Skip(1))
        {
            RemoteRangeChecker named = lost.Store!.Check.Of(group);
            if (named.Ranges.Count == 0) continue; // All records were deleted, so the partition starts empty.
            bool isDescribed = Plan.Topics.Any(one => one.Topic.Id == group.Id.Topic.Value && group.Id.Partition < one.Topic.Partitions);
            bool isNew = lost.Former is null ? group.Index >= lost.Topics.FirstGroups : group.Check.Records.Former is null;
            if (isNew && !isDescribed && lost.Parameters.Known != KnownFault.UndescribedPartition) continue;
            RestoredPartition restored = Plan.Find(group.Id);
            if (restored.End < named.End)
                throw new SimulationFailure($"group {group.Check.Name} is restored up to {restored.End}, its ranges end at {named.End}");
            KafkaOffset begin = restored.Begin;
            if (begin > named.LogStart)
                throw new SimulationFailure($"group {group.Check.Name} is restored from {begin} on, it began at {named.LogStart}");
        }
    }

    /// <summary>The bucket for the operator's command: some requests get no answer.</summary>
    private sealed class OperatorStore(Bucket bucket, SimRandom random) : IObjectStore
    {
        public string Name => "the bucket";

        public bool TryCreate(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
            Ask(() => bucket.TryCreate(key, content.ToArray()));

        public byte[]? Read(string key, CancellationToken cancellation) => Ask(() => bucket.Read(key));

        public bool Exists(string key, CancellationToken cancellation) => Ask(() => bucket.Read(key) is not null);

        public IEnumerable<StoredObject> List(string prefix, CancellationToken cancellation) => Ask(() => bucket.List(prefix, late: 0));

        public void Delete(IReadOnlyCollection<string> keys, CancellationToken cancellation) =>
            throw new SimulationFailure("a restore deletes objects");

        public void Dispose()
        {
        }

        private T Ask<T>(Func<T> request)
        {
            T result = random.Chance(0.1) ? throw new ObjectStoreException("slow down") { IsTransient = true } : request();
            return random.Chance(0.1) ? throw new ObjectStoreException("no answer came") { IsTransient = true } : result;
        }
    }
}
