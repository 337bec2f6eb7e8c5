using Akka.Actor;

namespace Accounts;

/// <summary>Sends typed commands to the accounts, on whichever node they run.</summary>
public sealed class Teller(IActorRef accounts)
{
    public const string Help = "Type `deposit ACCOUNT AMOUNT REFERENCE` or `balance ACCOUNT`. An empty line ends this node.";

    private const int Attempts = 30;

    public async Task<string> AnswerAsync(string line) => line.Split(' ', StringSplitOptions.RemoveEmptyEntries) switch
    {
        ["deposit", var account, var number, var reference] when int.TryParse(number, out int amount) && amount > 0 =>
            await AskAsync(new Deposit(account, reference, amount)),
        ["deposit", _, var number, _] => $"The amount {number} is not a whole number from 1 to {int.MaxValue}.",
        ["balance", var account] => await AskAsync(new GetBalance(account)),
        _ => Help,
    };

    private async Task<string> AskAsync(AccountCommand command)
    {
        for (int attempt = 0; attempt < Attempts; attempt++)
        {
            try
            {
                Balance balance = await accounts.Ask<Balance>(command, TimeSpan.FromSeconds(2));
                return $"balance: {command.AccountId} has {balance.Amount}";
            }
            catch (AskTimeoutException)
            {
                // Messages to a failed node are lost until Akka has moved its accounts.
            }
        }

        return $"{command.AccountId} does not answer. It is safe to repeat the command.";
    }
}
