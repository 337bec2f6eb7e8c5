using Chronik.Model;

namespace Chronik.Groups;

/// <summary>
/// Computes a group's next image and its responses from a batch of inputs. It first applies the inputs, then computes a new target
/// assignment if one is due, and last answers each member. It changes no group.
/// </summary>
internal abstract class ImageStep<TImage, TMember>(TImage before, GroupTable table, GroupTimings timings)
    where TImage : GroupImage<TImage, TMember>, new()
    where TMember : ImageMember
{
    /// <summary>
    /// The interval for members that wait for work. It must be long enough for a round trip and a write: librdkafka uses the interval as
    /// the timeout of its next heartbeat. After a timeout it closes the connection, which also fails its offset commits.
    /// </summary>
    private const int ShortIntervalMs = 500;

    private readonly SortedSet<string> _changedMembers = new(StringComparer.Ordinal);
    private Dictionary<NameList, CataloguedTopic[]>? _existingTopics;

    protected TImage Before { get; } = before;

    /// <summary>The next image. Change its members only with <see cref="PutMember"/> and <see cref="DropMember"/>.</summary>
    protected TImage Image { get; set; } = before;

    protected ITopicCatalogue Topics => table.Topics!;

    protected GroupLimits Limits => table.Limits;

    protected long Now => table.Now;

    /// <summary>The members that sent a request.</summary>
    protected HashSet<string> SeenMembers { get; } = [];

    protected bool MustRebalance { get; set; }

    /// <summary>True when no member has work yet, so that an assignment disturbs none.</summary>
    protected virtual bool IsIdle => Image.Members.IsEmpty || Before.Members.IsEmpty;

    /// <summary>The assignment's age. An absolute value, because the previous coordinator's clock may have been ahead.</summary>
    private long SinceAssignmentMs => Math.Abs(Now - Image.AssignedAtMs);

    /// <summary>All changes within <see cref="GroupTimings.AssignmentIntervalMs"/> share one assignment.</summary>
    private bool IsAssignmentDue => Image.Epoch != Image.AssignmentEpoch && (IsIdle || SinceAssignmentMs >= timings.AssignmentIntervalMs);

    public GroupDecision<TImage> Decide(IReadOnlyList<GroupInput> inputs)
    {
        GroupAnswer?[] answers = Apply(inputs);
        UpdateGroupEpoch();
        if (IsAssignmentDue)
        {
            bool targetsStayEmpty = Before.Epoch == Before.AssignmentEpoch && !HasWork(Before) && !HasWork(Image);
            if (!targetsStayEmpty)
            {
                table.AssignmentCount++;
                Assign();
            }

            Image = Image with { AssignmentEpoch = Image.Epoch, AssignedAtMs = Now };
        }

        return AnswerAll(inputs, answers);
    }

    /// <summary>Like <see cref="Decide"/>, but returns null instead of starting a rebalance or computing an assignment.</summary>
    public GroupDecision<TImage>? TryDecideWithoutRebalance(GroupInput input)
    {
        GroupAnswer?[] answers = Apply([input]);
        if (MustRebalance) return null;
        UpdateGroupEpoch();
        return IsAssignmentDue ? null : AnswerAll([input], answers);
    }

    /// <summary>False if an assignment would give no member anything.</summary>
    protected virtual bool HasWork(TImage image) => true;

    /// <summary>Applies a member's heartbeat. Returns an answer on errors, and when the member leaves.</summary>
    protected abstract GroupAnswer? Admit(GroupInput input);

    /// <summary>
    /// Takes an input that is no request. A session timer removes its member unless this batch has a request of the member. A revocation
    /// timer removes its member if the member still has work to give back.
    /// </summary>
    protected virtual void ApplyEvent(GroupInput input)
    {
        if (!Image.Members.TryGetValue(input.TimerKey.MemberId, out TMember? member)) return;
        bool isLate = input.TimerKey.Kind == GroupTimerKind.Session ? !SeenMembers.Contains(member.Id) : member.Revocation is not null;
        if (isLate) Remove(member.Id);
    }

    /// <summary>Calls <see cref="RaiseEpochIfChanged"/> if members or topics may have changed.</summary>
    protected abstract void UpdateGroupEpoch();

    /// <summary>Gives each member its target.</summary>
    protected abstract void Assign();

    /// <summary>Leads the admitted members towards their targets, if their answers depend on each other.</summary>
    protected virtual void Reconcile(IEnumerable<GroupInput> admitted)
    {
    }

    /// <summary>Answers an admitted request.</summary>
    protected abstract GroupAnswer Answer(GroupInput input);

    /// <summary>Raises the group epoch if members or topics have changed. Returns whether they have.</summary>
    protected bool RaiseEpochIfChanged(long topicsHash)
    {
        if (!MustRebalance && topicsHash == Image.TopicsHash) return false;
        Image = Image with { TopicsHash = topicsHash, Epoch = Image.Epoch + 1 };
        return true;
    }

    /// <summary>
    /// A member learns of changes only through heartbeats, so a member that waits for work gets a short interval. The interval grows with
    /// the wait: it is an eighth of the assignment's age, up to the configured interval.
    /// </summary>
    protected int HeartbeatIntervalMs(bool waits)
    {
        if (!waits && Image.Epoch == Image.AssignmentEpoch) return timings.HeartbeatIntervalMs;

        // 1 ms for each member limits the whole group to 1,000 heartbeats a second.
        int shortestMs = Math.Max(ShortIntervalMs, Image.Members.Count);
        long backoffMs = Math.Max(shortestMs, SinceAssignmentMs / 8);
        return (int)Math.Min(timings.HeartbeatIntervalMs, backoffMs);
    }

    protected void PutMember(TMember member)
    {
        if (member == Image.Members.GetValueOrDefault(member.Id)) return;
        Image = Image.With(member);
        _changedMembers.Add(member.Id);
    }

    /// <summary>Removes a member without a rebalance, because a successor takes its place.</summary>
    protected void DropMember(string memberId)
    {
        Image = Image.Without(memberId);
        _changedMembers.Add(memberId);
    }

    /// <summary>
    /// Stores a member's next state. If the heartbeat used the previous epoch, the client has missed a response. It may miss the next
    /// response, too, so that epoch stays valid.
    /// </summary>
    protected TMember AdvanceMember(TMember member, TMember next, int? usedEpoch)
    {
        if (usedEpoch == member.PreviousEpoch) next = next with { PreviousEpoch = member.PreviousEpoch };
        PutMember(next);
        return next;
    }

    protected void Remove(string memberId)
    {
        DropMember(memberId);
        MustRebalance |= Limits.PlantedFault != GroupFault.KeepTargets; // Always true, unless a test plants this bug.
    }

    /// <summary>The topics that exist. Members with the same names get the same array.</summary>
    protected CataloguedTopic[] ExistingTopics(NameList names)
    {
        _existingTopics ??= [];
        if (!_existingTopics.TryGetValue(names, out CataloguedTopic[]? topics))
        {
            topics = [.. names.Select(Topics.FindTopic).OfType<CataloguedTopic>()];
            _existingTopics.Add(names, topics);
        }

        return topics;
    }

    protected virtual GroupAnswer Refuse(GroupInput input, KafkaError error, string message) =>
        new(GroupResponses.Error(input.Request!, input.Call!.Version, error, message));

    protected GroupAnswer RefuseUnknown(GroupInput input) =>
        Refuse(input, KafkaError.UnknownMemberId, $"Member {input.MemberId} is not in the group.");

    protected GroupAnswer RefuseEpoch(GroupInput input, TMember member, int epoch) =>
        Refuse(input, KafkaError.FencedMemberEpoch, $"The member's epoch is {member.Epoch}, not {epoch}.");

    /// <summary>Null while the group has room for another member.</summary>
    protected GroupAnswer? RefuseIfFull(GroupInput input) => Image.Members.Count < Limits.GroupSizeMax
        ? null
        : Refuse(input, KafkaError.GroupMaxSizeReached, $"The group has group.max.size = {Limits.GroupSizeMax} members.");

    /// <summary>The answer of an admitted request stays null until the assignment is known. Other inputs get an empty answer.</summary>
    private GroupAnswer?[] Apply(IReadOnlyList<GroupInput> inputs)
    {
        GroupAnswer?[] answers = new GroupAnswer?[inputs.Count];
        for (int i = 0; i < inputs.Count; i++) answers[i] = inputs[i].Call is null ? new GroupAnswer(Response: null) : Admit(inputs[i]);
        foreach (GroupInput input in inputs)
            if (input.Call is null)
                ApplyEvent(input);
        return answers;
    }

    private GroupDecision<TImage> AnswerAll(IReadOnlyList<GroupInput> inputs, GroupAnswer?[] answers)
    {
        Reconcile(inputs.Where((_, i) => answers[i] is null));
        GroupAnswer[] all = [.. inputs.Select((input, i) => answers[i] ?? Answer(input))];
        return new GroupDecision<TImage>(Image, all, _changedMembers);
    }
}
