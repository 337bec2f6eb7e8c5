using Chronik.Model;

namespace Chronik.Raft;

/// <summary>Sends a reply as soon as everything that it says is durable (Raft paper, figure 2).</summary>
internal sealed class Replies(RaftState state)
{
    public void Send(
        in RaftMessage request, MessageKind kind, bool rejected = false, LogIndex index = default, Term logTerm = default,
        LogIndex hint = default, bool sleeps = false)
    {
        RaftMessage reply = new()
        {
            Kind = kind,
            Flags = FlagsOf(rejected, sleeps),
            From = state.Self,
            To = request.From,
            Term = state.Term,
            Index = index,
            LogTerm = logTerm,
            Hint = hint,
            // A member that lost its disk uses this field for the number that identifies its recovery.
            Commit = state.IsRecovering ? state.Life : LogIndex.Zero,
            NextOffset = kind == MessageKind.AppendReply ? state.Log.NextOffset : KafkaOffset.Zero,
            Round = request.Round,
        };
        bool acknowledges = kind == MessageKind.AppendReply && !rejected;
        if (!state.IsHardStateDurable || (acknowledges && index > state.DurableIndex)) SendAfterWrite(reply);
        else state.Effects.Messages.Add(reply);
    }

    public void SendVote(in RaftMessage request, MessageKind kind, bool granted, Term term)
    {
        RaftMessage reply = new()
        {
            Kind = kind,
            Flags = granted ? MessageFlags.None : MessageFlags.Rejected,
            From = state.Self,
            To = request.From,
            Term = term,
            Round = request.Round,
        };
        if (state.IsHardStateDurable) state.Effects.Messages.Add(reply);
        else state.Effects.AfterWrite.Add(reply);
    }

    /// <summary>Tells the leader of an older term about the present one (Raft paper, 5.1).</summary>
    public void RefuseOutdated(in RaftMessage message) =>
        Send(message, message.Kind == MessageKind.Append ? MessageKind.AppendReply : MessageKind.HeartbeatReply, rejected: true);

    private MessageFlags FlagsOf(bool rejected, bool sleeps)
    {
        MessageFlags flags = MessageFlags.None;
        if (rejected) flags |= MessageFlags.Rejected;
        if (sleeps) flags |= MessageFlags.Sleep;
        if (state.IsRecovering) flags |= MessageFlags.Recovering;
        return flags;
    }

    private void SendAfterWrite(in RaftMessage message)
    {
        bool faulty = message.Kind == MessageKind.AppendReply && state.Has(PlantedFault.AcknowledgeBeforeFsync);
        if (faulty) state.Effects.Messages.Add(message);
        else state.Effects.AfterWrite.Add(message);
    }
}
