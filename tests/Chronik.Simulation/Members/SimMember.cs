using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Simulation.Members;

/// <summary>A partition, or without a topic a task of the streams group.</summary>
internal readonly record struct Work(Guid Topic, int Partition, bool IsStandby = false)
{
    public override string ToString() => $"{(Topic == Guid.Empty ? "task" : Topic.ToString()[..8])}-{Partition}{(IsStandby ? "s" : "")}";
}

/// <summary>A process that is a member of a group. It sends one request after the other, and sometimes hangs.</summary>
internal abstract class SimMember(GroupClients clients, string groupId)
{
    public string GroupId => groupId;

    public string Id { get; protected set; } = "";

    /// <summary>The member's epoch or generation.</summary>
    public int Epoch { get; protected set; }

    /// <summary>What the member works on, and since which epoch.</summary>
    public Dictionary<Work, int> Owned { get; } = [];

    public bool HasEnded { get; private set; }

    protected GroupClients Clients => clients;

    public void Turn()
    {
        if (HasEnded) return;
        if (groupId == SimConsumer.Group && clients.WantsCommits && clients.Random.Chance(0.2)) clients.Commit(this);
        (IRequestMessage request, short version) = Next();
        clients.Send(request, version, answer =>
        {
            if (HasEnded) return;
            Hear(answer);
            bool hangs = !clients.IsCalm && clients.Random.Chance(0.005);
            clients.After(clients.Random.Between(20_000, hangs ? 2_000L * GroupClients.SessionMs : 300_000), Turn);
        });
    }

    /// <param name="leaves">False for a crash.</param>
    public void End(bool leaves)
    {
        HasEnded = true;
        (IRequestMessage request, short version) = Leaving();
        if (leaves) clients.Send(request, version, _ => { });
    }

    public override string ToString() => $"{GetType().Name} {Id} at epoch {Epoch} with {string.Join(' ', Owned.Keys)}";

    protected abstract (IRequestMessage Request, short Version) Next();

    protected abstract (IRequestMessage Request, short Version) Leaving();

    /// <param name="answer">Null when it is lost.</param>
    protected abstract void Hear(IResponseMessage? answer);

    protected void Take(IEnumerable<Work> assigned)
    {
        foreach (Work work in assigned)
            if (Owned.TryAdd(work, Epoch))
                clients.Checker.Takes(this, work);
    }

    protected SimulationFailure Unexpected(KafkaError error) => new($"{this} gets {error}, which ends a client");
}

/// <summary>
/// A member whose work the coordinator assigns. It takes a while to give work back. It says only what has changed, and everything after an
/// error or a lost answer.
/// </summary>
internal abstract class AssignedMember : SimMember
{
    private HashSet<Work> _assigned = [];
    private bool _mustReportOwned;
    private bool _needsFullHeartbeat;

    protected AssignedMember(GroupClients clients, string groupId)
        : base(clients, groupId) => Id = clients.NewId().ToString()[..8];

    /// <summary>False for a client that says what it has only when that has changed.</summary>
    protected virtual bool AcknowledgesRepetitions => true;

    /// <param name="isFull">True if the request says everything.</param>
    /// <param name="owned">Null if the coordinator knows it.</param>
    protected abstract (IRequestMessage Request, short Version) Heartbeat(int epoch, bool isFull, IReadOnlyCollection<Work>? owned);

    /// <returns>The work is null when it has not changed.</returns>
    protected abstract (short Error, int Epoch, IEnumerable<Work>? Assigned) Read(IResponseMessage answer);

    protected override (IRequestMessage Request, short Version) Leaving() => Heartbeat(-1, isFull: false, null);

    protected sealed override (IRequestMessage Request, short Version) Next()
    {
        if (Clients.IsCalm || Clients.Random.Chance(0.5))
            foreach (Work work in Owned.Keys.Except(_assigned).ToList())
                _mustReportOwned |= Owned.Remove(work);
        bool isFull = _needsFullHeartbeat || Epoch == 0;
        return Heartbeat(Epoch, isFull, isFull || _mustReportOwned ? [.. Owned.Keys] : null);
    }

    protected sealed override void Hear(IResponseMessage? answer)
    {
        _needsFullHeartbeat = true;
        if (answer is null) return;
        (short error, int epoch, IEnumerable<Work>? assigned) = Read(answer);
        switch ((KafkaError)error)
        {
            case KafkaError.None:
                Epoch = epoch;
                _needsFullHeartbeat = false;
                _mustReportOwned = assigned is not null && (AcknowledgesRepetitions || !assigned.All(Owned.ContainsKey));
                if (assigned is not null) Take(_assigned = [.. assigned]);
                break;
            case KafkaError.FencedMemberEpoch or KafkaError.UnknownMemberId:
                Epoch = 0;
                _assigned = [];
                Owned.Clear();
                break;
            case KafkaError.CoordinatorLoadInProgress or KafkaError.CoordinatorNotAvailable or KafkaError.NotCoordinator:
            case KafkaError.UnreleasedInstanceId: // The process is started again until the session of the former one is over.
                break;
            case KafkaError.GroupMaxSizeReached when this is SimShareMember && Owned.Count == 0:
                break; // GroupHost has checked the reason. The process is started again until a leader has room for the new group.
            default: throw Unexpected((KafkaError)error);
        }
    }
}
