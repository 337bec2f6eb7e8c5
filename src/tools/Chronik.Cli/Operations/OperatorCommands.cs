using System.CommandLine;

namespace Chronik.Cli;

/// <summary>The commands for partitions, transactions and clients' metrics.</summary>
internal static class OperatorCommands
{
    public static Command[] Create(Runner run) =>
        [PartitionCommands.Create(run), TransactionCommands.Create(run), ClientMetricsCommands.Create(run)];
}
