using Akka.Actor;
using Akka.Persistence;

namespace Accounts;

public abstract record AccountCommand(string AccountId);

public sealed record Deposit(string AccountId, string Reference, int Amount) : AccountCommand(AccountId);

public sealed record GetBalance(string AccountId) : AccountCommand(AccountId);

public sealed record Balance(long Amount);

public sealed record Deposited(string AccountId, string Reference, int Amount);

/// <summary>Answers a deposit when the journal has stored it.</summary>
public sealed class Account : ReceivePersistentActor
{
    private readonly HashSet<string> _references = [];
    private long _balance;

    public Account(string id)
    {
        PersistenceId = $"account-{id}";
        Console.WriteLine($"account: {id} runs on this node");
        Recover<Deposited>(Apply);
        Command<GetBalance>(_ => Answer());

        // A sender repeats a deposit whose answer was lost.
        Command<Deposit>(deposit => _references.Contains(deposit.Reference), _ => Answer());
        Command<Deposit>(deposit => Persist(new Deposited(id, deposit.Reference, deposit.Amount), deposited =>
        {
            Apply(deposited);
            Answer();
        }));
    }

    public override string PersistenceId { get; }

    private void Apply(Deposited deposited)
    {
        _references.Add(deposited.Reference);
        _balance += deposited.Amount;
    }

    private void Answer() => Sender.Tell(new Balance(_balance));
}
