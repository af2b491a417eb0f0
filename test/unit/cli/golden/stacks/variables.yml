x-one: &one {A: "1", B: "2"}
x-two: &two {B: "3", C: "4"}
services:
  list:
    image: index.docker.io/team/list
    env_file: [variables.env]
    environment: [TAG, "NOWHERE=", NEITHER, "QUOTED=\"x\""]
    labels: ["OWN=", TAG]
  map:
    image: library/map@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
    env_file: variables.env
    environment: {<<: [*one, *two], C: "5", OF_FILE: , OWN: x}
    labels: {a: "${OWN:-x}$$", b: "${NOPE-}${NOPE:-a:b}", c: "${OWN?}"}
