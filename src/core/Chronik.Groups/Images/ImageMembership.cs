using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>The inputs of every <see cref="ImageMembership{TImage, TMember}"/>.</summary>
internal interface IImageMembership
{
    /// <summary>Continues with a loaded group: starts all timers.</summary>
    void Resume();

    /// <summary>Takes a request, an expired timer or a result. Pass requests only once the cluster's topics are known.</summary>
    void Take(GroupInput input);
}

/// <summary>
/// A membership with an immutable image as its state. At most one write is on its way. Meanwhile, inputs that change nothing are answered
/// from the committed image. The others wait, and are then decided together: a thousand members that join at once cost a few writes.
/// </summary>
/// <remarks>
/// A step computes the next image and the answers from a batch of inputs. When the write of that image fails, the image is dropped. After a
/// change of the group's type, <c>PendingTombstones</c> holds tombstones for the old type's records, until a write has committed them.
/// </remarks>
internal abstract class ImageMembership<TImage, TMember>(Group group, GroupTable table, ImageRecords<TImage, TMember> records)
    : Membership(group, table), IImageMembership
    where TImage : GroupImage<TImage, TMember>, new()
    where TMember : ImageMember
{
    protected const int RetryMs = 1_000;

    private const int ConfigMaxAgeMs = 1_000;
    private const int BatchInputsMax = 1_000; // The coordinator's other groups wait while a batch is decided.

    private readonly HashSet<string> _unansweredMembers = []; // Members with a request in the write, or waiting for the next one.
    private readonly Queue<GroupInput> _waiting = [];
    private bool _isWriting;
    private GroupConfig? _config;
    private long _configReadAtMs;

    /// <summary>The committed image.</summary>
    public TImage Image { get; private set; } = GroupImage<TImage, TMember>.None;

    public override string StateName => Image.StateName;

    public override string Protocol => TypeName;

    public override bool IsEmpty => Image.Members.IsEmpty && !_isWriting;

    public override bool IsUnused => IsEmpty && Image.Epoch == 0 && PendingTombstones.Count == 0;

    public override bool Expires => true;

    /// <summary>The group's configs. Every heartbeat needs them, so they are read once a second.</summary>
    public GroupConfig Config
    {
        get
        {
            if (_config is not null && Table.Now < _configReadAtMs + ConfigMaxAgeMs) return _config;
            _configReadAtMs = Table.Now;
            _config = Table.ConfigOf(Id);
            return _config;
        }
    }

    protected virtual bool KnowsSubscriptions => true;

    /// <summary>Accepts older epochs, too: reading does no harm, and some clients skip records after an error.</summary>
    public override KafkaError AdmitFetch(string? memberId, int memberEpoch)
    {
        if (string.IsNullOrEmpty(memberId) && memberEpoch < 0) return KafkaError.None;
        if (!Image.Members.TryGetValue(memberId ?? "", out TMember? member)) return KafkaError.UnknownMemberId;
        return memberEpoch <= member.Epoch ? KafkaError.None : KafkaError.StaleMemberEpoch;
    }

    public override KafkaError AdmitOffsetDeletion() => KafkaError.None;

    /// <summary>A write may add a member, or none. Clients do not retry NON_EMPTY_GROUP, so they get another error until it ends.</summary>
    public override KafkaError AdmitIfEmpty() =>
        Image.Members.IsEmpty && _isWriting ? KafkaError.CoordinatorLoadInProgress : base.AdmitIfEmpty();

    /// <summary>
    /// The last member's leaving causes an assignment, whose time is in the log. While members come or go, it is not known which topics
    /// they read.
    /// </summary>
    public override long? UnusedSinceMs(in CommittedOffset offset)
    {
        if (_isWriting || !KnowsSubscriptions) return null;
        return IsEmpty ? Math.Max(Image.AssignedAtMs, offset.CommittedAtMs) : offset.CommittedAtMs;
    }

    public override IEnumerable<CoordinatorRecord> LiveRecords() => records.All(Id, Image);

    public override long EstimateLiveBytes() => Bytes;

    public override IEnumerable<CoordinatorRecord> Tombstones() => [.. PendingTombstones, .. records.Tombstones(Id, Image)];

    public override void Unload()
    {
        foreach (string memberId in Image.Members.Keys) CancelTimers(memberId);
        base.Unload();
    }

    /// <summary>Restarts a member's session. Does nothing for other ids.</summary>
    public void RestartSession(string memberId)
    {
        if (Image.Members.TryGetValue(memberId, out TMember? member))
            Table.Timers.Set(GroupTimerKey.SessionOf(this, memberId), Table.Now + SessionTimeoutOf(member));
    }

    public virtual void Take(GroupInput input)
    {
        RestartSession(input.MemberId);
        if (Table.Topics is null) return; // No request gets here before the topics are known. Resume then restarts the timers.
        if (_isWriting)
        {
            if (TryAnswerDuringWrite(input)) return;
            _waiting.Enqueue(input);
            _unansweredMembers.Add(input.MemberId);
            return;
        }

        Decide([input]);
        if (!_isWriting) OnSettled();
    }

    /// <summary>Takes over an image from the log. When the log has been read, call <see cref="Resume"/>.</summary>
    public void Load(TImage image) => Image = image;

    public virtual void Resume() => OnImageChanged(GroupImage<TImage, TMember>.None, Image.Members.Keys);

    protected static IEnumerable<TopicPartition> PartitionsOf(OffsetCommitRequest request) =>
        request.Topics.SelectMany(topic => topic.Partitions.Select(partition => new TopicPartition(topic.Name, partition.PartitionIndex)));

    protected static IEnumerable<TopicPartition> PartitionsOf(TxnOffsetCommitRequest request) =>
        request.Topics.SelectMany(topic => topic.Partitions.Select(partition => new TopicPartition(topic.Name, partition.PartitionIndex)));

    protected abstract int SessionTimeoutOf(TMember member);

    /// <summary>A step that begins with <see cref="Image"/>. Several steps may decide about the same input.</summary>
    protected abstract ImageStep<TImage, TMember> NewStep();

    /// <summary>True when an image has changes that are not in the log, and must not be dropped.</summary>
    protected virtual bool HasUnloggedChanges(TImage before, TImage after) => false;

    /// <summary>Adapts timers and <see cref="Membership.Bytes"/> to <see cref="Image"/>, which has just changed.</summary>
    protected virtual void OnImageChanged(TImage before, IEnumerable<string> changedMembers)
    {
        long bytes = Image.IndexBytes - before.IndexBytes;
        foreach (string memberId in changedMembers)
        {
            TMember? known = before.Members.GetValueOrDefault(memberId);
            if (!Image.Members.TryGetValue(memberId, out TMember? member))
            {
                bytes -= known?.Bytes ?? 0;
                CancelTimers(memberId);
                continue;
            }

            bytes += member.Bytes - (known?.Bytes ?? 0);
            if (known is null) RestartSession(member.Id);
            GroupTimerKey revocation = GroupTimerKey.RevocationOf(this, member.Id);
            if (member.Revocation is null) Table.Timers.Cancel(revocation);
            else if (!member.Revocation.Equals(known?.Revocation)) Table.Timers.Set(revocation, Table.Now + member.RebalanceTimeoutMs);
        }

        ChargeMemory(bytes);
    }

    /// <summary>Called when nothing waits, and no write is on its way.</summary>
    protected virtual void OnSettled()
    {
    }

    /// <summary>Called before a request is answered.</summary>
    protected virtual void OnAnswering(GroupInput input) => RestartSession(input.MemberId);

    private void CancelTimers(string memberId)
    {
        Table.Timers.Cancel(GroupTimerKey.SessionOf(this, memberId));
        Table.Timers.Cancel(GroupTimerKey.RevocationOf(this, memberId));
    }

    /// <summary>The records to write. After a change of the group's type, they hold the whole image instead of a difference.</summary>
    private List<CoordinatorRecord> Changes(GroupDecision<TImage> decision) => PendingTombstones.Count == 0
        ? records.Changes(Id, Image, decision.Image, decision.Changed)
        : [.. records.Removals(Id, Image, decision.Image, decision.Changed), .. records.All(Id, decision.Image)];

    /// <summary>Tries an input on the committed image. If it changes nothing, it need not wait for the write.</summary>
    private bool TryAnswerDuringWrite(GroupInput input)
    {
        // A request must not overtake an unanswered request of the same member. That earlier request may give up partitions, which an
        // answer from the committed image would still grant to the member.
        if (input.MemberId.Length > 0 && _unansweredMembers.Contains(input.MemberId)) return false;
        if (PendingTombstones.Count > 0) return false; // The log does not have the image yet.
        if (NewStep().TryDecideWithoutRebalance(input) is not { } decision) return false;
        if (HasUnloggedChanges(Image, decision.Image) || Changes(decision).Count > 0) return false;
        Answer([input], decision.Answers, KafkaError.None);
        return true;
    }

    /// <summary>Computes the next image, writes it, and answers the inputs. After a write, continues with those that have waited.</summary>
    private void Decide(IReadOnlyList<GroupInput> inputs)
    {
        GroupDecision<TImage> decision = NewStep().Decide(inputs);
        List<CoordinatorRecord> changes = Changes(decision);
        if (changes.Count == 0)
        {
            Image = decision.Image;
            Answer(inputs, decision.Answers, KafkaError.None);
            return;
        }

        if (Table.Limits.PlantedFault == GroupFault.AnswerAtOnce)
        {
            Answer(inputs, decision.Answers, KafkaError.None);
            inputs = [];
        }

        _isWriting = true;
        _unansweredMembers.UnionWith(inputs.Select(input => input.MemberId));
        Table.Append(Group, [.. PendingTombstones, .. changes], error =>
        {
            _isWriting = false;
            if (error == KafkaError.None)
            {
                PendingTombstones = [];
                TImage before = Image;
                Image = decision.Image;
                OnImageChanged(before, decision.Changed);
                foreach (RebalanceEvent change in ImageChanges.Between<TImage, TMember>(before, decision, inputs))
                    Table.Histories.Add(Id, change);
            }

            Answer(inputs, decision.Answers, error);
            DecideWaiting();
        });
    }

    private void DecideWaiting()
    {
        _unansweredMembers.Clear();
        while (!_isWriting && _waiting.Count > 0)
        {
            List<GroupInput> batch = [];
            while (batch.Count < BatchInputsMax && _waiting.TryDequeue(out GroupInput input))
                if (!IsRestartedTimer(input))
                    batch.Add(input);
            if (batch.Count > 0) Decide(batch);
        }

        _unansweredMembers.UnionWith(_waiting.Select(input => input.MemberId));
        if (!_isWriting) OnSettled();
    }

    /// <summary>A timer that was set again has not expired: its member sent a request while the timer waited for the write.</summary>
    private bool IsRestartedTimer(GroupInput input) => input.Call is null && input.Result is null && Table.Timers.Contains(input.TimerKey);

    private void Answer(IReadOnlyList<GroupInput> inputs, IReadOnlyList<GroupAnswer> answers, KafkaError error)
    {
        for (int i = 0; i < inputs.Count; i++)
        {
            GroupInput input = inputs[i];
            if (input.Call is not { } call)
            {
                // An input with neither a call nor a result is a timer. If its write has failed, the timer fires again.
                if (error != KafkaError.None && input.Result is null) Table.Timers.Set(input.TimerKey, Table.Now + RetryMs);
                continue;
            }

            OnAnswering(input);
            IResponseMessage response =
                error == KafkaError.None ? answers[i].Response! : GroupResponses.Error(input.Request!, call.Version, error);
            Table.Reply(call.Token, response, answers[i].Refusal);
        }
    }
}
