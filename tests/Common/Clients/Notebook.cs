using System.Threading.Channels;
using Akka.Actor;
using Akka.Persistence;

namespace Chronik.Hosting.Tests;

/// <summary>One incarnation of a persistent actor whose events are words.</summary>
internal sealed class Notebook
{
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly Channel<object> _answers = Channel.CreateUnbounded<object>();

    private Notebook(ActorSystem system, string id, string plugin, string? snapshots) =>
        Ref = system.ActorOf(Props.Create<Writer>(id, plugin, snapshots ?? plugin, _answers.Writer));

    public IActorRef Ref { get; }

    /// <summary>The words after the recovery, with those of a snapshot in brackets; or the failure.</summary>
    public object? Recovered { get; private set; }

    /// <param name="plugin">The identifier of a journal; empty for the default.</param>
    /// <param name="snapshots">The identifier of a snapshot store; null for that of the journal.</param>
    public static async Task<Notebook> OpenAsync(ActorSystem system, string id, string plugin = "", string? snapshots = null)
    {
        Notebook notebook = new(system, id, plugin, snapshots);
        notebook.Recovered = await notebook.NextAsync();
        return notebook;
    }

    /// <summary>Writes the words atomically. Returns the last sequence number, or the failure.</summary>
    public Task<object> WriteAsync(params string[] words) => AskAsync(words);

    public Task<object> AskAsync(object command)
    {
        Ref.Tell(command);
        return NextAsync();
    }

    private Task<object> NextAsync() => _answers.Reader.ReadAsync().AsTask().WaitAsync(Patience);

    internal sealed record Save(string State);

    internal sealed record Delete(long To);

    private sealed class Writer : ReceivePersistentActor
    {
        private readonly ChannelWriter<object> _answers;

        public Writer(string id, string plugin, string snapshots, ChannelWriter<object> answers)
        {
            if (plugin.Length > 0) JournalPluginId = $"akka.persistence.journal.{plugin}";
            if (snapshots.Length > 0) SnapshotPluginId = $"akka.persistence.snapshot-store.{snapshots}";
            PersistenceId = id;
            _answers = answers;
            List<string> recovered = [];
            Recover<string>(word => recovered.Add(word));
            Recover<SnapshotOffer>(offer => recovered.Add($"[{offer.Snapshot}]"));
            Recover<RecoveryCompleted>(_ => Answer(string.Join(' ', recovered)));
            Command<string[]>(words =>
            {
                long last = LastSequenceNr + words.Length;
                PersistAll(words, _ =>
                {
                    if (LastSequenceNr == last) Answer(last);
                });
            });
            Command<Save>(save => SaveSnapshot(save.State));
            Command<Delete>(delete => DeleteMessages(delete.To));
            Command<SnapshotSelectionCriteria>(criteria => DeleteSnapshots(criteria));
            CommandAny(Answer);
        }

        public override string PersistenceId { get; }

        protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => Answer(cause);

        protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) => Answer(cause);

        protected override void OnRecoveryFailure(Exception reason, object? message = null) => Answer(reason);

        private void Answer(object answer) => _answers.TryWrite(answer);
    }
}
