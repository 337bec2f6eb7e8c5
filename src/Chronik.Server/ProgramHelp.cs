namespace Chronik.Server;

/// <summary>The text of <c>chronik --help</c>, in the layout of the commands' own help.</summary>
internal static class ProgramHelp
{
    public const string Text = """
        Description:
          A broker that speaks Kafka's protocol, with a console for the browser and the commands to run it

        Usage:
          chronik [start] [options]    Starts a broker
          chronik <command> [options]  `chronik help <command>` says more

        Commands:
          topic           Lists, describes and changes topics
          produce         Writes records
          consume         Reads and searches records
          get             Reads the records of one key
          group           Shows and moves consumer groups
          schedule        Lists and cancels records that wait for their time
          dead-letter     Lists failed records, and sends them back
          schema          Lists, checks and registers schemas
          import          Copies topics and groups from Kafka, with equal offsets
          user            Manages users and their passwords
          acl             Manages permissions, and says why a user is refused
          quota           Limits users, clients and IP addresses
          token           Manages delegation tokens
          cluster         Shows and changes the nodes, settings and level of a cluster
          partition       Moves partitions, and elects their leaders
          transaction     Lists and aborts open transactions
          client          Lists the clients of a cluster, the busiest first
          client-metrics  Chooses which metrics clients send
          profile         Stores the addresses, TLS and login of clusters
          local           Runs a cluster on this machine
          take-over       Makes a surviving node the first node of a new cluster
          completion      Lets your shell complete commands, topics and groups
          version         Prints the version

        Examples:
          chronik                            Starts a broker; its console is at http://127.0.0.1:9644/
          chronik topic create orders -p 3   Creates a topic with 3 partitions
          echo tea | chronik produce orders  Writes a record; `chronik consume orders` reads it

        Options of the broker, and their keys in a file:
          --data DIR             The folder for all data (./data)                       chronik.data
          --kafka HOST:PORT      Where clients connect; repeatable (127.0.0.1:9092)     chronik.kafka.listeners
          --advertise HOST:PORT  The address that clients are told to use               chronik.kafka.advertise
          --http HOST:PORT       Console, health and metrics (127.0.0.1:9644)           chronik.http
          --registry [HOST:PORT] Also serves a schema registry (127.0.0.1:8081)         chronik.registry
          --node-id N            This broker's id (1)                                   chronik.node-id
          --rack NAME            This broker's rack                                     chronik.rack
          --datacenter NAME      This broker's data centre                              chronik.datacenter
          --akka HOST:PORT       Where other nodes reach this one                       akka.remote.dot-netty.tcp
          --seed HOST:PORT       A node to join; repeatable, the same on every node     akka.cluster.seed-nodes
          --bootstrap-expect N   How many nodes create the cluster, once                chronik.cluster.bootstrap-expect
          --config FILE          A HOCON file, or Kafka's server.properties; repeatable
          --set KEY=VALUE        One key; repeatable. Options override environment variables, and these override files
          --set env:NAME         The same for a secret: the environment variable NAME has KEY=VALUE
          --check                Checks the options and files, shows whom each port admits, and starts nothing
          -v, --version          Prints the version
          -h, --help             Prints this text

        A new broker with logins and ACLs takes these options. `chronik profile create NAME --user admin` then logs the commands in:
          --kafka SASL_PLAINTEXT://127.0.0.1:9092 --set chronik.kafka.acls=on
          --set chronik.broker.super.users=User:admin --set chronik.admin-password-file=FILE
        """;
}
