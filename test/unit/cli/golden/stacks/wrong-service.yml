services: {web: x}
