using Chronik.Benchmarks;

switch (args)
{
    case ["journal" or "keys" or "hosting", ..]:
        return await ClientRun.RunAsync(args);
    case ["sweep", "fill" or "time", string plan]:
        return await SweepRun.RunAsync(args[1], plan);
    case ["storage", .. var rest]:
        StorageRun.Run(rest);
        return 0;
    case ["test-brokers", .. var rest]:
        await TestBrokerRun.RunAsync(rest);
        return 0;
    case ["workers", string system, string servers, string queue, string limit, string workers]:
        await WorkerRun.RunAsync(system, servers, queue, limit, workers);
        return 0;
    case [['-', ..], ..]:
        AllocationRun.Run(args);
        return 0;
    default:
        Console.Error.WriteLine("""
            Arguments:
              journal CHRONIK EVENTS...     the journal; CHRONIK is the path of the program
              keys CHRONIK KEYS             reads by key
              hosting CHRONIK RECORDS       Chronik.Hosting beside Confluent.Kafka
              storage [FOLDER [SECONDS]]    the storage alone
              sweep fill|time PLAN          what `bench/run --rows sweep` starts
              test-brokers [COUNT]          starts of Chronik.Testing
              workers ...                   the client that bench/workers.py starts
              --filter PATTERN              allocations, with any options of BenchmarkDotNet
            """);
        return 2;
}
